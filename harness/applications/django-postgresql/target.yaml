# A box office: Django under Gunicorn, which reaches PostgreSQL through PgBouncer.
name: django-postgresql
package: python3-django python3-psycopg2 gunicorn pgbouncer postgresql
requires: [/usr/bin/gunicorn, /usr/sbin/pgbouncer]
roles:
  db: postgresql
  pool:
    depends_on: [db]
    unprivileged: true
    ports: {sql: 6432}
    programs:
      - name: pgbouncer
        command: [/usr/sbin/pgbouncer, pgbouncer.ini]
        files:
          users.txt: |
            "postgres" ""
          pgbouncer.ini: |
            [databases]
            postgres = host={db.address} port={db.port.client}
            [pgbouncer]
            listen_addr = {address}
            listen_port = {port.sql}
            unix_socket_dir =
            auth_type = trust
            auth_file = users.txt
            pool_mode = transaction
            log_connections = 0
            log_disconnections = 0
            server_connect_timeout = 2
            server_login_retry = 1
            query_wait_timeout = 5
            query_timeout = 5
            idle_transaction_timeout = 5
    ready: {port: sql}
  app:
    depends_on: [pool]
    ports: {client: 8000}
    env: {DB_HOST: "{pool.address}", DB_PORT: "{pool.port.sql}"}
    setup: {command: [/usr/bin/python3, "{dir}/office.py"]}
    command: [/usr/bin/gunicorn, --bind, "{address}:{port.client}", --threads, "8", --pythonpath, "{dir}", "office:application"]
    ready: {http: /health, port: client}
client: {command: [/usr/bin/python3, workload.py]}
