# Counters: Flask under Gunicorn, on MariaDB. InnoDB flushes each commit by default.
name: flask-mariadb
package: python3-flask python3-pymysql gunicorn mariadb-server
requires: [/usr/bin/gunicorn]
roles:
  db:
    system: mariadb
    jobs:
      command:
        - mariadb
        - --no-defaults
        - --host={address}
        - --execute=CREATE DATABASE app;
          CREATE TABLE app.counters (id BIGINT PRIMARY KEY, total BIGINT NOT NULL) ENGINE=InnoDB;
          CREATE TABLE app.requests (id BIGINT PRIMARY KEY, total BIGINT) ENGINE=InnoDB
  app:
    depends_on: [db]
    ports: {client: 8000}
    env: {DB_HOST: "{db.address}"}
    command: [/usr/bin/gunicorn, --bind, "{address}:{port.client}", --threads, "8", --pythonpath, "{dir}", "counters:app"]
    ready: {http: /counters/0, port: client}
client: {command: [/usr/bin/python3, workload.py]}
