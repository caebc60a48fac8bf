# Hazelcast: three members, whose CP subsystem uses Raft.
name: hazelcast
install: |
  apt-get install default-jre-headless maven python3-venv
  mvn -f "{dir}/pom.xml" dependency:copy-dependencies -DoutputDirectory=lib
  python3 -m venv "{dir}/venv"
  "{dir}/venv/bin/pip" install -r "{dir}/requirements.txt"
options:
  cp_members: "3"                # 0: the "unsafe mode", where the same objects are kept without Raft
requires: [java, "{dir}/lib", "{dir}/venv/bin/python"]
version: "venv/bin/python -c 'import hazelcast' && ls {dir}/lib | sed -n 's/^hazelcast-\\(.*\\).jar/\\1/p'"
ports: {client: 5701}
lists:
  members: {each: "{address}", join: ", "}
promises: linearizable
supports: [read, write, cas]

programs:
  - name: hazelcast
    command:
      [java, -cp, "{dir}/lib/*", -Xms128m, -Xmx256m, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
       "-Dhazelcast.config=hazelcast.yaml", com.hazelcast.core.server.HazelcastMemberStarter]
    files:
      hazelcast.yaml: |
        hazelcast:
          cluster-name: squall
          network:
            public-address: {address}:{port.client}
            port: {port: {port.client}, auto-increment: false}
            interfaces: {enabled: true, interfaces: [{address}]}
            join: {multicast: {enabled: false}, tcp-ip: {enabled: true, member-list: [{members}]}}
          cp-subsystem: {cp-member-count: {option.cp_members}}
          properties:
            hazelcast.initial.min.cluster.size: {count}
            hazelcast.heartbeat.interval.seconds: 1
            hazelcast.max.no.heartbeat.seconds: 5
            hazelcast.merge.first.run.delay.seconds: 3
            hazelcast.merge.next.run.delay.seconds: 3
            hazelcast.phone.home.enabled: false

ready: {port: client}
trouble: ["java.lang.OutOfMemoryError"]

client: {command: [venv/bin/python, client.py], per_process: true}

vary:
  nodes: 3
  ready_limit: 180s
  warm_up: 15s                             # a member terminates if a fault interrupts the discovery of the CP members
  op_timeout: 5s
  recovery_limit: 120s
  leave_out: [kill, slow-disk]             # the open edition keeps its Raft log in memory
