# Storm: ZooKeeper, Nimbus, and two supervisors with one worker each. Redis holds the topology's input and output.
name: storm
options:
  anchored: true                 # whether the bolt `square` anchors its tuples to its input
requires: [java, ps, /usr/lib/python3/dist-packages/redis, "{dir}/lib/squares.jar"]
install: |
  # It needs Java 25 on the PATH. Debian 12 has only 17.
  apt-get install default-jdk-headless maven procps python3-redis redis-server
  mvn -f '{dir}/pom.xml' dependency:copy-dependencies -DoutputDirectory=lib/jars
  javac -proc:none -cp '{dir}/lib/jars/*' -d '{dir}/lib/classes' '{dir}/Squares.java'
  jar -c -f '{dir}/lib/squares.jar' -C '{dir}/lib/classes' .
version: "ls lib/jars | sed -n 's/^storm-server-\\([0-9.]*\\).jar/\\1/p'"

roles:
  redis: {system: redis, clients: true}
  zookeeper:
    ports: {peer: 2181}
    env: &java
      CLASSPATH: "{data}/conf:{dir}/lib/jars/*"
      # For every JVM, also those that a supervisor starts.
      JAVA_TOOL_OPTIONS: -Xmx192m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -XX:ActiveProcessorCount=1
                         -Djava.net.preferIPv4Stack=true -Dlog4j2.disable.jmx=true -Dlog4j2.level=INFO
    command: [java, -Dzookeeper.admin.enableServer=false, -Dzookeeper.preAllocSize=64,
              org.apache.storm.shade.org.apache.zookeeper.server.ZooKeeperServerMain, "{port.peer}", ., "2000"]
    ready: {port: peer}
  nimbus:
    depends_on: [zookeeper]
    ports: {thrift: 6627}
    env: *java
    # The data directory is Storm's home.
    setup: &home
      command: mkdir -p conf log4j2 && cp '{dir}/storm.config' conf/storm.yaml && cp '{dir}/worker.xml' log4j2 && ln -s '{dir}/lib/jars' lib-worker
    command: [java, "-Dstorm.home={data}", org.apache.storm.daemon.nimbus.Nimbus]
    bootstrap:
      after: {port: thrift}
      command: [java, -cp, "conf:{dir}/lib/jars/*:{dir}/lib/classes", "-Dstorm.jar={dir}/lib/squares.jar", Squares, "{option.anchored}"]
    ready: {port: thrift}
  supervisor:
    count: 2
    depends_on: [redis, zookeeper]
    ports: {worker: 6700}
    env: *java
    setup: *home
    command: [java, "-Dstorm.home={data}", "-Dstorm.options=storm.local.hostname={name}", org.apache.storm.daemon.supervisor.Supervisor]
    logs: [worker.log]
    ready: {port: worker}

trouble: ["java.lang.OutOfMemoryError"]

client: {command: [/usr/bin/python3, workload.py]}
