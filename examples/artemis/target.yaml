# ActiveMQ Artemis: an active broker that replicates to a backup, and ZooKeeper.
name: artemis
options:
  manager: zookeeper             # who decides which broker is active: zookeeper, or none (each for itself)
  session: "4000"                # ms after which a broker that ZooKeeper does not hear of is no longer the active one
  ttl: "12000"                   # ms after which brokers take a silent connection between them for dead
requires: [java, "{dir}/lib/Client.class"]
install: |
  apt-get install default-jdk-headless maven
  mvn -f '{dir}/pom.xml' dependency:copy-dependencies -DoutputDirectory=lib
  javac -cp '{dir}/lib/*' -d '{dir}/lib' '{dir}/Client.java'
version: "ls lib | sed -n 's/^artemis-server-\\(.*\\).jar/\\1/p'"
promises: linearizable
supports: [set.add, set.read]

roles:
  # Without trust_empty a new cluster does not survive a power failure: see ../zookeeper.
  zookeeper: {system: zookeeper, count: 3, options: {jars: "{dir}/lib/*", trust_empty: "true"}}
  broker:
    count: 2
    depends_on: zookeeper
    restart: always              # a broker that has lost ZooKeeper exits
    ports: {client: 61616}
    lists:
      connectors: {each: "<connector name=\"{name}\">tcp://{address}:{port.client}</connector>", join: ""}
      others: {each: "<connector-ref>{name}</connector-ref>", of: others, join: ""}
    programs:
      - name: artemis
        command: |
          [ {id} = 1 ] && role=primary || role=backup
          [ {option.manager} = none ] && sed -i '/<manager>/,/<.manager>/d' etc/broker.xml
          sed -i "s/ROLE/$role/" etc/broker.xml
          exec java -cp "{dir}/lib/*" -Xms64m -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dartemis.instance={data} \
            -Dartemis.home={data} \
            -Dorg.slf4j.simpleLogger.showDateTime=true -Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS \
            -Dorg.slf4j.simpleLogger.log.org.apache.activemq.audit=warn org.apache.activemq.artemis.cli.Artemis run 2>> artemis.log
        files:
          etc/bootstrap.xml: |
            <broker xmlns="http://activemq.apache.org/schema">
              <jaas-security domain="none"/>
              <server configuration="file:{data}/etc/broker.xml"/>
            </broker>
          etc/management.xml: <management-context xmlns="http://activemq.apache.org/schema"/>
          etc/broker.xml: |
            <configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">
              <name>{name}</name>
              <security-enabled>false</security-enabled>
              <journal-type>NIO</journal-type>
              <journal-directory>{data}/journal</journal-directory>
              <bindings-directory>{data}/bindings</bindings-directory>
              <paging-directory>{data}/paging</paging-directory>
              <large-messages-directory>{data}/large</large-messages-directory>
              <journal-file-size>1M</journal-file-size>
              <connectors>{connectors}</connectors>
              <acceptors><acceptor name="all">tcp://{address}:{port.client}</acceptor></acceptors>
              <cluster-user>squall</cluster-user>
              <cluster-password>squall</cluster-password>
              <cluster-connections>
                <cluster-connection name="squall">
                  <connector-ref>{name}</connector-ref>
                  <check-period>500</check-period>
                  <connection-ttl>{option.ttl}</connection-ttl>
                  <call-timeout>3000</call-timeout>
                  <static-connectors>{others}</static-connectors>
                </cluster-connection>
              </cluster-connections>
              <ha-policy><replication><ROLE>
                <manager><properties>
                  <property key="connect-string" value="{zookeeper.endpoints.client}"/>
                  <property key="session-ms" value="{option.session}"/>
                  <property key="connection-ms" value="2000"/>
                </properties></manager>
              </ROLE></replication></ha-policy>
              <address-settings><address-setting match="#">
                <default-address-routing-type>ANYCAST</default-address-routing-type>
                <default-queue-routing-type>ANYCAST</default-queue-routing-type>
                <auto-delete-queues>false</auto-delete-queues>
                <auto-delete-addresses>false</auto-delete-addresses>
              </address-setting></address-settings>
            </core></configuration>
    ready: {command: "[ {id} = 1 ] || grep AMQ221024 artemis.log"}       # the backup has a copy of everything
    leader: {port: client}       # only the active broker listens
    logs: [artemis.log]

trouble: ["java.lang.OutOfMemoryError"]

client: {command: [java, -cp, "lib:lib/*", -Xmx128m, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", Client]}

vary:
  ready_limit: 180s
  warm_up: 3s
  op_timeout: 5s
  workloads: {set: {every_node: false}}    # only the active broker answers
