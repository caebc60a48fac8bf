# A Spring Boot service that keeps accounts in PostgreSQL.
name: spring
requires: [java, "{dir}/bin/bank.jsa"]
install: |
  apt-get install default-jdk-headless maven
  sh '{dir}/build.sh'
options:
  bug: none                      # none | self-call
roles:
  db: postgresql
  app:
    depends_on: db
    ports: {client: 8080}
    env:
      BUG: "{option.bug}"
      SPRING_DATASOURCE_URL: "jdbc:postgresql://{db.endpoints.client}/postgres?user=postgres&socketTimeout=1"
      SPRING_SQL_INIT_MODE: always
    command: [java, "-XX:TieredStopAtLevel=1", "-XX:SharedArchiveFile={dir}/bin/bank.jsa", -jar, "{dir}/bin/bank.jar"]
    ready: {http: /books, port: client}
    restart: on-failure
client: {command: [java, -ea, "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", -cp, bin/workload, Transfers]}
