# Neo4j's Community Edition, which has no clusters: one server.
name: neo4j
options:
  locks: "yes"                   # whether a transaction first takes the write locks of all nodes that it will use
requires: [java, "{dir}/lib/Server.class", "{dir}/venv/bin/python"]
install: |
  # It needs Java 21 or later on the PATH. Debian 12 has only 17.
  apt-get install default-jdk-headless maven python3-venv
  mvn -f '{dir}/pom.xml' dependency:copy-dependencies -DoutputDirectory=lib
  javac -proc:none -cp '{dir}/lib/*' -d '{dir}/lib' '{dir}/Server.java'
  python3 -m venv '{dir}/venv'
  '{dir}/venv/bin/pip' install neo4j==6.4.1
version: "ls lib | sed -n 's/^neo4j-\\([0-9.]*\\).jar/\\1/p'"
ports: {client: 7687}
promises: {default: read-committed, locks=yes: serializable}
supports: [append.txn]

programs:
  - name: neo4j
    command: [java, -cp, "{dir}/lib:{dir}/lib/*", -Xmx384m, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
              --add-opens=java.base/java.nio=ALL-UNNAMED, --add-opens=java.base/java.io=ALL-UNNAMED,
              --add-opens=java.base/sun.nio.ch=ALL-UNNAMED, Server]
    files:
      neo4j.conf: |
        server.bolt.enabled=true
        server.bolt.listen_address={address}:{port.client}
        server.memory.pagecache.size=16m
        db.tx_log.preallocate=false
        dbms.security.auth_enabled=false
        dbms.usage_report.enabled=false
        dbms.fleet_manager.enabled=false

ready: {port: client}
logs: [logs/debug.log]
trouble: ["java.lang.OutOfMemoryError"]

client: {command: ["{dir}/venv/bin/python", client.py]}

vary: {nodes: 1, ready_limit: 180s, op_timeout: 5s, recovery_limit: 120s}
