# Cassandra: three nodes, each with a copy of everything.
name: cassandra
install: |
  apt-get install default-jre-headless maven python3
  mvn -f "{dir}/pom.xml" dependency:copy-dependencies -DoutputDirectory=lib
options:
  writes: plain                  # plain, or conditional: lightweight transactions (IF), which use Paxos
requires: [java, "{dir}/lib"]
version: "ls {dir}/lib | sed -n 's/^cassandra-all-\\(.*\\).jar/\\1/p'"
ports: {client: 9042, peers: 7000}
lists:
  seeds: {each: "{address}:{port.peers}", join: ","}
promises: linearizable           # what people take reads and writes at QUORUM for
supports: [read, write]

programs:
  - name: cassandra
    command: >
      exec sh '{dir}/java.sh' @{dir}/java.options -javaagent:$(ls {dir}/lib/jamm-*.jar) -cp '{dir}/lib/*'
      -Dlogback.configurationFile={dir}/logback.xml -Dcassandra.storagedir={data}
      -Dcassandra.config=file://{data}/cassandra.yaml org.apache.cassandra.service.CassandraDaemon
    files:
      cassandra.yaml: |
        cluster_name: squall
        num_tokens: 1
        auto_bootstrap: false
        partitioner: org.apache.cassandra.dht.Murmur3Partitioner
        endpoint_snitch: SimpleSnitch
        listen_address: {address}
        rpc_address: {address}
        seed_provider:
          - class_name: org.apache.cassandra.locator.SimpleSeedProvider
            parameters: [{seeds: "{seeds}"}]
        commitlog_sync: periodic
        commitlog_sync_period: 10000ms
        paxos_variant: v2
        read_request_timeout: 2s
        write_request_timeout: 2s
        cas_contention_timeout: 1s

ready: {port: client}            # it listens once the node has joined
trouble: ["java.lang.OutOfMemoryError", "Exiting due to error"]

client: {command: [python3, client.py], env: {WRITES: "{option.writes}"}}

vary:
  nodes: 3
  ready_limit: 240s
  warm_up: 3s
  op_timeout: 4s
  # The commit log is flushed every 10 s, and the latest timestamp wins among plain writes.
  leave_out: {always: [power-loss], writes=plain: [clock]}
