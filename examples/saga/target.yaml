# A coordinator that moves money between two databases by a saga.
name: saga
package: python3-psycopg2
options:
  bug: none                      # none | fresh-key
  python: /usr/bin/python3
version: ["{option.python}", -c, "import psycopg2; print('with psycopg2', psycopg2.__version__.split()[0])"]
roles:
  east: {system: postgresql, clients: true}
  west: postgresql
  coordinator:
    depends_on: [east, west]
    env: {BUG: "{option.bug}", EAST_HOST: "{east.address}", WEST_HOST: "{west.address}"}
    setup: {command: ["{option.python}", "{dir}/migrate.py"]}
    command: ["{option.python}", "{dir}/coordinator.py"]
    restart: on-failure
client: {command: ["{option.python}", workload.py]}
