# Each program prints facts to its log, which the test compares with what Docker would give.
name: fixture
services:
  prepare:
    image: fixture:1
    entrypoint: [sh, -c, 'echo "prepared for $$(getent hosts the_db | cut -c1-3)"']
    depends_on: {db: {condition: service_healthy}}
  db:
    image: fixture:1
    container_name: the_db
    hostname: database
    environment: {WORD: "${WORD:?}", TEXT: "{name}"}
    volumes: ["./project:/project", "./project/file:/etc/setting:ro"]
    tmpfs: [/scratch]
    secrets: [password]
    healthcheck: {test: 'test "$$WORD" && test -e /data/first-start'}
  app:
    image: fixture:1
    user: "7:8"
    working_dir: /new/folder
    entrypoint: [sh, -c, 'echo "app $$(id -u):$$(id -g) in $$PWD"; loader; exec clock']
    healthcheck: {test: test -e /new/folder/watching}
    depends_on: {prepare: {condition: service_completed_successfully}}
secrets: {password: {environment: DB_PASSWORD}}
