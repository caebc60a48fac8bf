# Pulsar: three brokers with a bookie of BookKeeper in each, which store the messages, and ZooKeeper.
name: pulsar
options:
  sync: "true"                   # journalSyncData: whether bookies flush messages to disk before they confirm them
requires: [java, "{dir}/lib/Client.class"]
install: |
  apt-get install default-jdk-headless maven
  mvn -f '{dir}/pom.xml' dependency:copy-dependencies -DoutputDirectory=lib
  javac -cp '{dir}/lib/*' -d '{dir}/lib' '{dir}/Client.java'
version: "ls lib | sed -n 's/^pulsar-broker-\\([0-9.]*\\).jar/\\1/p'"
promises: linearizable           # a topic has one broker at a time
supports: [set.add, set.read]

roles:
  # Without trust_empty a new cluster does not survive a power failure: see ../zookeeper.
  zookeeper: {system: zookeeper, count: 3, options: {jars: "{dir}/lib/*", trust_empty: "true"}}
  broker:
    count: 3
    depends_on: zookeeper
    ports: {client: 6650, web: 8080, bookie: 3181}
    env: {CLASSPATH: "{dir}/lib/*", JDK_JAVA_OPTIONS: "-XX:+UseSerialGC -XX:TieredStopAtLevel=1"}
    setup:
      on: first
      command: |
        java -Xmx64m org.apache.pulsar.PulsarClusterMetadataSetup -c squall \
          -md zk:{zookeeper.endpoints.client} -cms zk:{zookeeper.endpoints.client} \
          -uw http://{address}:{port.web} -ub pulsar://{address}:{port.client}
    programs:
      - name: pulsar
        command:
          [java, -Xms64m, -Xmx256m, "-XX:MaxDirectMemorySize=256m", org.apache.pulsar.PulsarBrokerStarter, -c, broker.conf,
           --run-bookie, --bookie-conf, bookkeeper.conf]
        files:
          broker.conf: |
            clusterName=squall
            metadataStoreUrl=zk:{zookeeper.endpoints.client}
            configurationMetadataStoreUrl=zk:{zookeeper.endpoints.client}
            bindAddress={address}
            advertisedAddress={address}
            brokerServicePort={port.client}
            webServicePort={port.web}
            defaultRetentionTimeInMinutes=-1
            defaultRetentionSizeInMB=-1
          bookkeeper.conf: |
            zkServers={zookeeper.endpoints.client}
            bookiePort={port.bookie}
            advertisedAddress={address}
            journalDirectories=journal
            ledgerDirectories=ledgers
            journalSyncData={option.sync}
    ready: {http: /admin/v2/brokers/health, port: web, contains: ok}       # it has sent and received a message

trouble: ["java.lang.OutOfMemoryError"]

client: {command: [java, -cp, "lib:lib/*", -Xmx192m, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", Client]}

vary: {ready_limit: 180s, warm_up: 28s, op_timeout: 10s, recovery_limit: 90s}
