# Kafka with consumer groups and transactions: each node is a broker and a controller.
name: kafka-log
install: |
  apt-get install default-jdk-headless maven
  mvn -f "{dir}/pom.xml" dependency:copy-dependencies -DoutputDirectory=lib
  javac -cp "{dir}/lib/*" -d "{dir}/lib" "{dir}/Client.java"
options:                         # the client hands them to Kafka's library
  acks: all
  isolation: read_committed
requires: [java, "{dir}/lib/Client.class"]
version: "ls {dir}/lib | sed -n 's/^kafka_2.13-\\(.*\\).jar/\\1/p'"
ports: {client: 9092, controller: 9093}
lists:
  voters: {each: "{id}@{address}:{port.controller}", join: ","}
promises: read-committed
supports: [log.send, log.poll, log.txn, log.assign, log.subscribe]

shared:
  cluster: {command: "head -c 16 /dev/urandom | basenc --base64url | tr -d ="}

setup:
  - files:
      java.options: |
        -cp {dir}/lib/* -Xms128m -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1
        -Dorg.slf4j.simpleLogger.showDateTime=true
      server.properties: |
        process.roles=broker,controller
        node.id={id}
        controller.quorum.voters={voters}
        listeners=PLAINTEXT://{address}:{port.client},CONTROLLER://{address}:{port.controller}
        controller.listener.names=CONTROLLER
        log.dirs={data}/log
        log.cleaner.dedupe.buffer.size=10485760
        default.replication.factor=3
        min.insync.replicas=2
        offsets.topic.num.partitions=3
        transaction.state.log.num.partitions=3
        # Failures are noticed within seconds.
        broker.heartbeat.interval.ms=500
        broker.session.timeout.ms=3000
        replica.lag.time.max.ms=3000
        group.consumer.min.heartbeat.interval.ms=300
        group.consumer.heartbeat.interval.ms=300
        group.consumer.min.session.timeout.ms=4000
        group.consumer.session.timeout.ms=4000
        transaction.abort.timed.out.transaction.cleanup.interval.ms=1000
    command: java @java.options kafka.tools.StorageTool format --cluster-id={shared.cluster} -c server.properties

programs:
  - {name: kafka, command: [java, "@java.options", kafka.Kafka, server.properties]}

ready: {port: client}
trouble: ["java.lang.OutOfMemoryError", "Encountered fatal fault"]

client:
  command:
    [java, -cp, "{dir}/lib:{dir}/lib/*", -Xmx256m, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
     -Dorg.slf4j.simpleLogger.defaultLogLevel=error, Client]

vary:
  nodes: 3
  ready_limit: 180s
  warm_up: 10s
  op_timeout: 8s
  recovery_limit: 90s
  leave_out: [power-loss]                  # Kafka replicates messages instead of flushing them
