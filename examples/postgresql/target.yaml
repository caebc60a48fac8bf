# PostgreSQL: a primary on the first node, standbys that stream from it on the rest.
name: postgresql
package: postgresql python3-psycopg2
options:
  # The newest installed version. Debian and Ubuntu keep its programs out of the PATH. A shell reads this option.
  bin: $(dirname "$(ls -v /usr/lib/postgresql/*/bin/postgres | tail -n 1)")
  python: /usr/bin/python3       # an interpreter that has psycopg2
  isolation: serializable        # read committed | repeatable read | serializable
unprivileged: true               # PostgreSQL refuses to run as root
version: "{option.bin}/postgres --version"
ports: {client: 5432}
promises: {default: strict-serializable, isolation=repeatable read: snapshot-isolation, isolation=read committed: read-committed}
supports: [append.txn, rows.txn, isolation.txn, map.read, map.write, map.delete, map.scan, map.delete-range]
vary:
  nodes: 1                       # standbys are asynchronous, so they do not keep the promises: see standbys.yaml
  leave_out: [clock]             # timeouts follow the wall clock, so setting it back postpones the detection of deadlocks

setup:
  - on: first
    command: |
      {option.bin}/initdb -D pg -U postgres -A trust &&
      echo "host all,replication all all trust" >> pg/pg_hba.conf
  - on: rest
    command: |
      {option.bin}/pg_basebackup -h {first.address} -p {port.client} -U postgres -D pg -R -c fast

start: one-by-one                # a standby begins as a copy of the primary
programs:
  - name: postgres
    # A kill can leave the lock file empty, and PostgreSQL then refuses to start. Debian's pg_ctlcluster removes it too.
    command: >
      test -s pg/postmaster.pid || rm -f pg/postmaster.pid;
      exec {option.bin}/postgres -D pg -h {address} -p {port.client} -c unix_socket_directories=
      -c wal_receiver_timeout=2s -c wal_sender_timeout=2s -c wal_retrieve_retry_interval=500ms -c shared_buffers=16MB

ready: {command: "{option.bin}/pg_isready -q -h {address} -p {port.client} -U postgres"}
trouble: ["PANIC:", "TRAP:"]

client: {command: ["{option.python}", client.py], env: {ISOLATION: "{option.isolation}"}}
