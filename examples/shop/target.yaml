# Two order services and an outbox worker, on PostgreSQL and Redis. README.md lists the bugs.
name: shop
package: python3-psycopg2 python3-redis
options: {bug: none, python: /usr/bin/python3}
version: ["{option.python}", -c, "import psycopg2, redis; print('with psycopg2', psycopg2.__version__.split()[0])"]
roles:
  db: postgresql
  redis: redis
  app:
    count: 2
    depends_on: [db, redis]
    ports: {client: 8000}
    env: &env {BUG: "{option.bug}", DB_HOST: "{db.address}", REDIS_HOST: "{redis.address}"}
    setup: {on: first, command: ["{option.python}", "{dir}/migrate.py"]}
    command: ["{option.python}", "{dir}/app.py"]
    ready: {http: /books, port: client}
  worker:
    depends_on: app
    env: *env
    command: ["{option.python}", "{dir}/worker.py"]
    restart: on-failure
client: {command: ["{option.python}", workload.py]}
