# HDFS: a NameNode and three DataNodes.
name: hdfs
options:
  sync: "true"                   # dfs.datanode.synconclose: whether a block is flushed to disk when it is closed
requires: [java, "{dir}/lib/Client.class"]
install: |
  apt-get install default-jdk-headless maven
  mvn -f '{dir}/pom.xml' dependency:copy-dependencies -DoutputDirectory=lib
  javac -cp '{dir}/lib/*' -d '{dir}/lib' '{dir}/Client.java'
version: "ls lib | sed -n 's/^hadoop-hdfs-\\([0-9.]*\\).jar/\\1/p'"
promises: serializable           # a read is many requests, so all that is asked of a set is that nothing is lost
supports: [set.add, set.read]

roles:
  namenode:
    ports: {client: 8020}
    setup:
      - &configure
        files:
          java.options: -cp "{data}:{dir}/lib/*" -Xmx192m -XX:+UseSerialGC -XX:TieredStopAtLevel=1
          log4j.properties: |
            log4j.rootLogger=INFO,out
            log4j.appender.out=org.apache.log4j.ConsoleAppender
            log4j.appender.out.layout=org.apache.log4j.PatternLayout
            log4j.appender.out.layout.ConversionPattern=%d %p %m%n
          hdfs-site.xml: |
            <configuration>
              <property name="fs.defaultFS" value="hdfs://{namenode.endpoints.client}"/>
              <property name="dfs.namenode.name.dir" value="name"/>
              <property name="dfs.datanode.data.dir" value="blocks"/>
              <property name="dfs.datanode.synconclose" value="{option.sync}"/>
              <property name="dfs.heartbeat.interval" value="1s"/>
              <property name="dfs.namenode.safemode.threshold-pct" value="0"/>  <!-- serve although blocks are missing -->
              <property name="dfs.namenode.safemode.min.datanodes" value="{datanode.count}"/>
              <property name="dfs.namenode.safemode.extension" value="0"/>
            </configuration>
        command: mkdir -p webapps/hdfs webapps/datanode webapps/static       # its pages for people are not in the libraries
      - command: java @java.options org.apache.hadoop.hdfs.server.namenode.NameNode -format -nonInteractive
    command: [java, "@java.options", org.apache.hadoop.hdfs.server.namenode.NameNode]
    ready: {port: client}
  datanode:
    count: 3
    ports: {web: 9864}
    setup: *configure
    command: [java, "@java.options", org.apache.hadoop.hdfs.server.datanode.DataNode]
    ready: {http: "/jmx?qry=Hadoop:service=DataNode,name=DataNodeInfo", port: web, contains: RUNNING}

trouble: ["java.lang.OutOfMemoryError"]

client: {command: [java, -cp, "lib:lib/*", -Xmx192m, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", Client]}

vary: {ready_limit: 180s, warm_up: 10s, op_timeout: 15s, recovery_limit: 120s}
