# Two services that make identifiers from the time, and note their progress in Redis.
name: clock-ids
package: python3-redis
options:
  bug: none                      # none | trusts-clock
  python: /usr/bin/python3
version: ["{option.python}", -c, "import redis; print('with redis-py', redis.__version__)"]
supports: [ids.generate]
roles:
  redis: redis
  app:
    count: 2
    depends_on: redis
    ports: {client: 8000}
    env: {BUG: "{option.bug}", NODE: "{name}", REDIS_HOST: "{redis.address}"}
    command: ["{option.python}", "{dir}/app.py"]
    ready: {port: client}
client: {command: ["{option.python}", workload.py]}
