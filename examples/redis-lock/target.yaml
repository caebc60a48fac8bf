# Two services that guard a counter in PostgreSQL with a lock in Redis.
name: redis-lock
package: python3-psycopg2 python3-redis
options:
  bug: none                      # none | no-fencing
  python: /usr/bin/python3
version: ["{option.python}", -c, "import psycopg2, redis; print('with psycopg2', psycopg2.__version__.split()[0])"]
roles:
  db: postgresql
  redis: redis
  app:
    count: 2
    depends_on: [db, redis]
    ports: {client: 8000}
    env: {BUG: "{option.bug}", DB_HOST: "{db.address}", REDIS_HOST: "{redis.address}"}
    command: ["{option.python}", "{dir}/app.py"]
    ready: {port: client}
    restart: on-failure
    jobs: {command: ["{option.python}", "{dir}/migrate.py"]}
client: {command: ["{option.python}", workload.py]}
