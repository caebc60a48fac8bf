# One MariaDB server with InnoDB. `galera` is the replicated example.
name: mariadb
package: mariadb-server python3-pymysql
options:
  python: /usr/bin/python3       # an interpreter that has PyMySQL
  isolation: serializable        # read uncommitted | read committed | repeatable read | serializable
  snapshot: "OFF"                # innodb_snapshot_isolation; OFF is the default of 10.11
requires: [mariadbd, mariadb-admin, mariadb-install-db]
unprivileged: true               # MariaDB refuses to run as root
version: "'{option.python}' -c 'import pymysql' && mariadbd --version"
ports: {client: 3306}
promises:
  default: strict-serializable
  isolation=repeatable read: read-committed      # its writes and locking reads ignore the snapshot
  isolation=read committed: read-committed
  isolation=read uncommitted: read-uncommitted
supports: [rows.txn, isolation.txn]
vary: {nodes: 1, ready_limit: 60s, op_timeout: 4s}

setup:
  - command: >
      mariadb-install-db --no-defaults --datadir={data}/db --innodb-log-file-size=16M
      --auth-root-authentication-method=normal --skip-test-db > install.log 2>&1

programs:
  - name: mariadbd
    command:
      [mariadbd, --no-defaults, "--datadir={data}/db", "--socket={run}/mariadb.sock", "--bind-address={address}",
       "--port={port.client}", --skip-grant-tables, --skip-name-resolve, --innodb-buffer-pool-size=32M,
       --innodb-log-file-size=16M, "--innodb-snapshot-isolation={option.snapshot}"]

ready: {command: [mariadb-admin, --no-defaults, -u, root, -h, "{address}", -P, "{port.client}", status]}
trouble: ["[ERROR] mysqld got signal", "InnoDB: Assertion failure"]

client: {command: ["{option.python}", client.py], env: {ISOLATION: "{option.isolation}"}}
