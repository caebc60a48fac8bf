# Kafka without ZooKeeper: each node is a broker and a controller.
name: kafka
install: |
  apt-get install default-jre-headless maven python3
  mvn -f "{dir}/pom.xml" dependency:copy-dependencies -DoutputDirectory=lib
options:
  acks: all                      # what a message waits for: all replicas that are in sync, or 1, the leader alone
requires: [java, "{dir}/lib"]
version: "ls {dir}/lib | sed -n 's/^kafka_2.13-\\(.*\\).jar/\\1/p'"
ports: {client: 9092, controller: 9093}
lists:
  voters: {each: "{id}@{address}:{port.controller}", join: ","}
promises: sequential
supports: [set.add, set.read]

setup:
  - files:
      java.options: |
        -cp {dir}/lib/*
        -Xms128m
        -Xmx256m
        -Xss512k
        -XX:+UseSerialGC
        -XX:TieredStopAtLevel=1
        -Dorg.slf4j.simpleLogger.showDateTime=true
      server.properties: |
        process.roles=broker,controller
        node.id={id}
        controller.quorum.voters={voters}
        listeners=PLAINTEXT://{address}:{port.client},CONTROLLER://{address}:{port.controller}
        controller.listener.names=CONTROLLER
        log.dirs={data}/log
        log.retention.ms=-1
        min.insync.replicas=2
        broker.heartbeat.interval.ms=500
        broker.session.timeout.ms=3000
        replica.lag.time.max.ms=3000
        # A node answers only for partitions that it leads. By default it gets its own back up to 5 min after a fault.
        leader.imbalance.check.interval.seconds=5
        log.cleaner.enable=false
        num.network.threads=1
        num.io.threads=2
    command: java @java.options kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qg -c server.properties

programs:
  - {name: kafka, command: [java, "@java.options", kafka.Kafka, server.properties]}

ready: {port: client}
trouble: ["java.lang.OutOfMemoryError", "Encountered fatal fault"]

client: {command: [python3, client.py], env: {ACKS: "{option.acks}"}}

vary:
  nodes: 3
  ready_limit: 180s
  warm_up: 3s
  op_timeout: 4s
  workloads: {set: {every_node: false}}    # only a partition's leader answers
  leave_out: [power-loss]                  # Kafka replicates messages instead of flushing them
