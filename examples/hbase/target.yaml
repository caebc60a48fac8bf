# HBase on HDFS and ZooKeeper, with one node of each role.
name: hbase
options:
  hsync: "true"                  # hbase.wal.hsync: whether the write-ahead log is flushed to disk before a put is acknowledged
requires: [java, "{dir}/lib/Client.class"]
install: |
  apt-get install default-jdk-headless maven
  mvn -f '{dir}/pom.xml' dependency:copy-dependencies -DoutputDirectory=lib
  javac --release 17 -cp '{dir}/lib/*' -d '{dir}/lib' '{dir}/Client.java'
version: "ls lib | sed -n 's/^hbase-server-\\([0-9.]*\\)-hadoop3.jar/\\1/p'"
promises: linearizable           # a set is one row, and a row has one region server at a time
supports: [set.add, set.read]

roles:
  zookeeper: {system: zookeeper, options: {jars: "{dir}/lib/*", trust_empty: "true"}}
  namenode:
    ports: {rpc: 8020}
    setup:
      - &configure
        files:
          java.options: |
            -cp "{data}:{dir}/lib:{dir}/lib/*" -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1
            --add-opens java.base/java.lang=ALL-UNNAMED --add-opens java.base/java.lang.reflect=ALL-UNNAMED
            --add-opens java.base/java.nio=ALL-UNNAMED --add-opens java.base/sun.nio.ch=ALL-UNNAMED
            --add-opens java.base/jdk.internal.misc=ALL-UNNAMED
          log4j.properties: |
            log4j.rootLogger=INFO,out
            log4j.appender.out=org.apache.log4j.ConsoleAppender
            log4j.appender.out.layout=org.apache.log4j.PatternLayout
            log4j.appender.out.layout.ConversionPattern=%d %p %m%n
          hdfs-site.xml: |
            <configuration>
              <property name="fs.defaultFS" value="hdfs://{namenode.endpoints.rpc}"/>
              <property name="dfs.namenode.name.dir" value="name"/>
              <property name="dfs.datanode.data.dir" value="blocks"/>
              <property name="dfs.replication" value="{datanode.count}"/>
              <property name="dfs.datanode.synconclose" value="true"/>  <!-- so that only the open log is at risk -->
              <property name="dfs.heartbeat.interval" value="1s"/>
              <property name="dfs.namenode.safemode.min.datanodes" value="{datanode.count}"/>
              <property name="dfs.namenode.safemode.extension" value="0"/>
            </configuration>
          hbase-site.xml: |
            <configuration>
              <property name="hbase.cluster.distributed" value="true"/>
              <property name="hbase.rootdir" value="hdfs://{namenode.endpoints.rpc}/hbase"/>
              <property name="hbase.zookeeper.quorum" value="{zookeeper.endpoints.client}"/>
              <property name="hbase.wal.hsync" value="{option.hsync}"/>
              <property name="zookeeper.session.timeout" value="10000"/>  <!-- recovery waits until old sessions end -->
              <property name="hbase.server.thread.wakefrequency" value="1000"/>  <!-- how often the master asks whether HDFS is up -->
              <property name="hbase.master.info.port" value="-1"/>
              <property name="hbase.regionserver.info.port" value="-1"/>
            </configuration>
        command: mkdir -p webapps/hdfs webapps/datanode webapps/static       # HDFS's web pages are not in the libraries
      - command: sh '{dir}/java.sh' @java.options org.apache.hadoop.hdfs.server.namenode.NameNode -format -nonInteractive
    command: [sh, "{dir}/java.sh", "@java.options", org.apache.hadoop.hdfs.server.namenode.NameNode]
    ready: {port: rpc}
  datanode:
    ports: {data: 9866}
    setup: *configure
    command: [sh, "{dir}/java.sh", "@java.options", org.apache.hadoop.hdfs.server.datanode.DataNode]
    ready: {port: data}
  master:
    depends_on: [zookeeper, datanode]
    restart: on-failure          # after a power failure it may be up before HDFS is
    ports: {rpc: 16000}
    setup: *configure
    command: [sh, "{dir}/java.sh", "@java.options", org.apache.hadoop.hbase.master.HMaster, start]
    ready: {port: rpc}
  regionserver:
    depends_on: [zookeeper, datanode]
    restart: on-failure
    ports: {client: 16020}
    setup: *configure
    command: [sh, "{dir}/java.sh", "@java.options", org.apache.hadoop.hbase.regionserver.HRegionServer, start]
    ready: {port: client}
    jobs: {command: [sh, "{dir}/java.sh", "@java.options", Client, "{zookeeper.endpoints.client}", create]}

trouble: ["java.lang.OutOfMemoryError"]

client:
  command: [sh, java.sh, -cp, "lib:lib/*", -Xmx192m, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", Client, "{zookeeper.endpoints.client}"]

vary: {ready_limit: 180s, warm_up: 30s, op_timeout: 10s, recovery_limit: 180s}
