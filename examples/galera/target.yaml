# MariaDB with Galera: every node takes writes, and a transaction is certified by all of them when it commits.
name: mariadb-galera
package: mariadb-server rsync python3-pymysql
options:
  python: /usr/bin/python3       # an interpreter that has PyMySQL
  snapshot: "OFF"                # innodb_snapshot_isolation; OFF is the default of 10.11
requires: [mariadbd, mariadb, mariadb-install-db, /usr/lib/galera/libgalera_smm.so, rsync]
unprivileged: true               # the copy of a node's data (rsync) gives up the rights of root
version: "'{option.python}' -c 'import pymysql' && mariadbd --version"
ports: {client: 3306, group: 4567, transfer: 4568, copy: 4444}
lists:
  members: {each: "{address}", join: ","}
promises: snapshot-isolation     # what Galera's documentation says of transactions on different nodes
supports: [append.txn, bank.transfer, bank.read]

setup:
  - command: >
      mariadb-install-db --no-defaults --datadir={data}/db
      --auth-root-authentication-method=normal --skip-test-db > install.log 2>&1

start: one-by-one                # the others copy the first
programs:
  - name: mariadbd
    command: [mariadbd, "--defaults-file={data}/my.cnf"]
    first_start:                 # makes the cluster
      on: first
      command: [mariadbd, "--defaults-file={data}/my.cnf", --wsrep-new-cluster]
    files:
      my.cnf: |
        [mysqld]
        datadir = {data}/db
        socket = {run}/mariadb.sock
        bind-address = {address}
        port = {port.client}
        skip-grant-tables
        skip-name-resolve
        performance_schema = OFF
        innodb_buffer_pool_size = 32M
        innodb_log_file_size = 16M
        innodb_snapshot_isolation = {option.snapshot}
        innodb_autoinc_lock_mode = 2
        binlog_format = ROW
        wsrep_on = ON
        wsrep_provider = /usr/lib/galera/libgalera_smm.so
        wsrep_provider_options = "gcache.size=32M"
        wsrep_cluster_name = squall
        wsrep_cluster_address = gcomm://{members}
        wsrep_node_name = {name}
        wsrep_node_address = {address}
        wsrep_sst_method = rsync

ready:
  command: mariadb --no-defaults -u root -h {address} -P {port.client} -N -e "SHOW STATUS LIKE 'wsrep_local_state_comment'"
  contains: Synced
trouble: ["[ERROR] mysqld got signal", "InnoDB: Assertion failure"]

client: {command: ["{option.python}", client.py]}

vary: {nodes: 3, ready_limit: 120s, op_timeout: 4s}
