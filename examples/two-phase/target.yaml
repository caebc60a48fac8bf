# A coordinator that moves money between two databases by two-phase commit.
name: two-phase
package: postgresql python3-psycopg2
options:
  bug: none                      # none | no-log
  # The newest installed version. Debian and Ubuntu keep its programs out of the PATH. A shell reads this option.
  bin: $(dirname "$(ls -v /usr/lib/postgresql/*/bin/postgres | tail -n 1)")
  python: /usr/bin/python3
version: |
  {option.bin}/postgres --version >/dev/null &&
  '{option.python}' -c "import psycopg2; print('with psycopg2', psycopg2.__version__.split()[0])"
roles:
  # The system `postgresql` refuses PREPARE TRANSACTION, so the databases are described here.
  east: &database
    unprivileged: true
    ports: {sql: 5432}
    setup:
      command: |
        {option.bin}/initdb -D pg -U postgres -A trust --no-sync &&
        echo "host all all 0.0.0.0/0 trust" >> pg/pg_hba.conf
    command: >
      exec {option.bin}/postgres -D pg -h {address} -c unix_socket_directories=
      -c shared_buffers=16MB -c max_prepared_transactions=10
    ready: {command: "{option.bin}/pg_isready -q -h {address} -U postgres"}
    jobs:
      command: >
        {option.bin}/psql -h {address} -U postgres
        -c 'create table ledger (transfer bigint primary key, amount int not null)'
  west: *database
  coordinator:
    depends_on: [east, west]
    ports: {client: 8000}
    env: {BUG: "{option.bug}", EAST_HOST: "{east.address}", WEST_HOST: "{west.address}"}
    command: ["{option.python}", "{dir}/coordinator.py"]
    ready: {http: /ledgers, port: client}
    restart: on-failure
client: {command: ["{option.python}", workload.py]}
