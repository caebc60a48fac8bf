# Every crash state of SQLite behind a small program.
name: sqlite
package: libsqlite3-dev
requires: [cc, /usr/include/sqlite3.h]
options: {journal_mode: DELETE, synchronous: FULL}
setup: {command: [cc, -o, /tmp/store, "{dir}/store.c", -lsqlite3]}
test:
  env: {PRAGMAS: "PRAGMA journal_mode={option.journal_mode}; PRAGMA synchronous={option.synchronous}"}
  write: [/tmp/store, write]
  verify: [/tmp/store, verify]
  # SQLite says this if the disk fails while it creates a file.
  outage: unable to open database file
