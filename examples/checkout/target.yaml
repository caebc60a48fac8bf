# A service that calls a payment API over TLS, and keeps a pool to PostgreSQL. README.md lists the bugs.
name: checkout
package: python3-psycopg2 openssl
options: {bug: none, python: /usr/bin/python3}
version: ["{option.python}", -c, "import psycopg2; print('with psycopg2', psycopg2.__version__.split()[0])"]
roles:
  db: postgresql
  payments:
    ports: {https: 8443}
    setup:
      command: >-
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout key.pem -out cert.pem
        -subj /CN=payments -addext subjectAltName=DNS:payments && sync key.pem cert.pem .
    tls: {certificate: "{data}/cert.pem", key: "{data}/key.pem"}
    command: ["{option.python}", "{dir}/payments.py"]
    ready: {port: https}
  app:
    depends_on: [db, payments]
    ports: {client: 8000}
    env: {BUG: "{option.bug}"}
    setup: {command: ["{option.python}", "{dir}/app.py", install]}
    command: ["{option.python}", "{dir}/app.py"]
    ready: {port: client}
client: {command: ["{option.python}", workload.py]}
