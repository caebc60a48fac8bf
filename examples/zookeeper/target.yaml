# ZooKeeper: writes go through the leader, reads are answered by whichever server was asked.
name: zookeeper
package: zookeeper python3
options:
  read: sync                     # sync: a sync before each read; plain: as it comes
  flush: "yes"                   # forceSync: whether changes are flushed to disk before they are acknowledged
  trust_empty: "false"           # snapshot.trust.empty: whether a server with changes but without a snapshot starts
  tick: 1000                     # tickTime: the unit of all timeouts, in milliseconds
  snap_count: 100000             # snapCount: changes between two snapshots
  commit_log: 500                # commitLogCount: changes kept in memory for followers that catch up; at least 500
  log_factor: 0.33               # snapshotSizeFactor: followers catch up from a log of this share of a snapshot; -1: never
  preallocate: 65536             # preAllocSize: kilobytes by which a log file grows
  jars: /usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar    # Debian's, or /opt/apache-zookeeper-3.9.6-bin/lib/*
requires: [java, bash]
version: |
  java -cp "{option.jars}" org.apache.zookeeper.Version | grep -o '^[0-9][0-9.]*' ||
    { echo "ZooKeeper is not in the option 'jars'; on Debian and Ubuntu: apt-get install zookeeper" >&2; exit 1; }
ports: {client: 2181, peer: 2888, election: 3888}
lists:
  servers: {each: "server.{id}={address}:{port.peer}:{port.election}", join: "\n"}
# Updates of a client apply in its order, and it sees one system image. A sync before a read is no quorum operation, so
# it does not strictly make the read linearizable (ZooKeeper's internals, Consistency Guarantees).
promises: sequential
supports: [read, write, cas, set.add, set.read]

programs:
  - name: zookeeper
    command: |
      exec java -Xmx128m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData \
        -cp "{data}:{option.jars}" -Dzookeeper.admin.enableServer=false \
        -Dorg.slf4j.simpleLogger.defaultLogLevel=warn \
        -Dzookeeper.forceSync={option.flush} -Dzookeeper.snapshot.trust.empty={option.trust_empty} \
        -Dzookeeper.snapCount={option.snap_count} -Dzookeeper.commitLogCount={option.commit_log} \
        -Dzookeeper.snapshotSizeFactor={option.log_factor} -Dzookeeper.preAllocSize={option.preallocate} \
        org.apache.zookeeper.server.quorum.QuorumPeerMain {data}/zoo.cfg
    files:
      zk/myid: "{id}\n"
      zoo.cfg: |
        tickTime={option.tick}
        initLimit=10
        syncLimit=5
        dataDir={data}/zk
        clientPort={port.client}
        clientPortAddress={address}
        4lw.commands.whitelist=srvr
        {servers}

ready: {command: [bash, "{dir}/mode.sh", "{address}", "{port.client}"], contains: "Mode: "}
leader: {command: [bash, "{dir}/mode.sh", "{address}", "{port.client}"], contains: "Mode: leader"}
# Not "Severe unrecoverable error": a follower that is cut off can log it (ZOOKEEPER-4409), and goes on by itself.
trouble: ["Unexpected exception causing exit"]

client: {command: [python3, client.py], env: {READ: "{option.read}"}}

vary:
  nodes: [3, 3, 3, 3, 1, 5]
  options:
    tick: [200, 200, 1000]
    snap_count: [10, 100, 100000]
    log_factor: [0.33, 100, -1]
    preallocate: 64
    trust_empty: ["true", "true", "false"]
  leave_out: {flush=no: [power-loss]}
