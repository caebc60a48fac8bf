# The same shop from its images: squall hunt examples/shop/compose-campaign.yaml
name: shop

x-shop: &shop
  build: .
  image: shop
  environment: {BUG: "${BUG:-none}", DB_HOST: db, REDIS_HOST: redis}

services:
  db:
    image: postgres:15
    environment: {POSTGRES_HOST_AUTH_METHOD: trust}
    # A kill can leave the lock file empty, and PostgreSQL then refuses to start.
    command: [sh, -c, 'f=$$PGDATA/postmaster.pid; test -s $$f || rm -f $$f; exec docker-entrypoint.sh postgres']
    volumes: ["db:/var/lib/postgresql/data"]
    healthcheck: {test: [CMD, pg_isready, -h, 127.0.0.1, -U, postgres], interval: 1s}
  redis:
    image: redis:7
    command: redis-server --appendonly yes --appendfsync always
    volumes: ["redis:/data"]
    healthcheck: {test: redis-cli ping | grep PONG, interval: 1s}
  migrate:
    <<: *shop
    command: python3 migrate.py
    depends_on: {db: {condition: service_healthy}}
  app:
    <<: *shop
    deploy: {replicas: 2}
    ports: ["127.0.0.1::8000"]
    depends_on:
      migrate: {condition: service_completed_successfully}
      redis: {condition: service_healthy}
    x-squall: {ready: {http: /books, port: client}}
  worker:
    <<: *shop
    command: python3 worker.py
    depends_on: [app]
    restart: on-failure

volumes: {db: {}, redis: {}}

x-squall:
  client: {command: [python3, workload.py]}
