# Eureka: three servers that tell each other about the instances that registered with them.
name: eureka
install: |
  apt-get install default-jdk-headless maven python3
  mvn -f "{dir}/pom.xml" dependency:copy-dependencies -DoutputDirectory=lib
  javac -cp "{dir}/lib/*" -d "{dir}/lib" "{dir}/Server.java"
options:
  heartbeats: "yes"              # whether instances send them
requires: [java, "{dir}/lib/Server.class", python3]
version: "ls {dir}/lib | sed -n 's/^eureka-core-\\([0-9.]*\\).jar/\\1/p'"
ports: {client: 8761}
lists:
  peers: {each: "http://{address}:{port.client}/eureka/", of: others, join: ","}
  addresses: {each: "{address}", join: " "}
# Servers agree in the end. Of a set this asks no more than that nothing registered is missing for good.
promises: serializable
supports: [set.add, set.read]

programs:
  - name: eureka
    command:
      [java, -cp, "{dir}/lib:{dir}/lib/*", -Xms64m, -Xmx192m, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", Server,
       "--spring.config.location=application.yaml"]
    files:
      application.yaml: |
        server:
          address: {address}
          port: {port.client}
          tomcat: {max-keep-alive-requests: -1, keep-alive-timeout: 1h}
        spring.main.banner-mode: "off"
        eureka:
          instance.hostname: {address}
          client:
            register-with-eureka: false
            fetch-registry: false
            service-url: {defaultZone: "{peers}"}
          server:
            use-read-only-response-cache: false      # or answers are up to 30 s old
            wait-time-in-ms-when-sync-empty: 0

ready: {http: /eureka/apps, port: client}
healed: {command: [python3, "{dir}/agree.py", "{port.client}", "{addresses}"]}       # all know the same
trouble: ["java.lang.OutOfMemoryError"]

client: {command: [python3, client.py], env: {HEARTBEATS: "{option.heartbeats}"}}

vary:
  nodes: 3
  ready_limit: 180s
  warm_up: 2s
  op_timeout: 5s
  leave_out: [kill, clock, slow-disk]      # the registry is in memory, and its leases expire by the wall clock
