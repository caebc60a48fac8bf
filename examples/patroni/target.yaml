# PostgreSQL with Patroni: a primary and two standbys. The primary holds a lock in etcd.
name: patroni
package: postgresql etcd-server python3-psycopg2
options:
  # The newest installed version. Debian and Ubuntu keep its programs out of the PATH. A shell reads this option.
  bin: $(dirname "$(ls -v /usr/lib/postgresql/*/bin/postgres | tail -n 1)")
  patroni: "{dir}/venv/bin/patroni"
  python: /usr/bin/python3       # runs the client, and must have psycopg2
  synchronous: "false"           # true: a commit waits for a standby
requires: ["{option.patroni}", etcd]
install: |
  apt-get install postgresql etcd-server python3-psycopg2 python3-venv
  python3 -m venv '{dir}/venv'
  '{dir}/venv/bin/pip' install -r '{dir}/requirements.txt'
  # Only for stolen-lock.yaml:
  python3 -m venv '{dir}/venv-3.0.2'
  '{dir}/venv-3.0.2/bin/pip' install -r '{dir}/requirements-3.0.2.txt'
version: "{option.bin}/postgres --version >/dev/null && '{option.patroni}' --version | cut -d' ' -f2"
promises: linearizable           # what people take the primary for
supports: [set.add, set.read]
vary: {workloads: {set: {every_node: false}}}   # the client reads only from the primary

roles:
  etcd:
    count: 3
    ports: {api: 2379, peer: 2380}
    lists:
      members: {each: "{name}=http://{address}:{port.peer}"}
    command:
      [etcd, --name, "{name}", --data-dir, "{data}/etcd", --initial-cluster, "{members}",
       --listen-client-urls, "http://{address}:{port.api}", --advertise-client-urls, "http://{address}:{port.api}",
       --listen-peer-urls, "http://{address}:{port.peer}", --initial-advertise-peer-urls, "http://{address}:{port.peer}"]
    env: {ETCD_UNSUPPORTED_ARCH: arm64}   # etcd 3.4 needs this on ARM
    ready: {http: /health, port: api}
  patroni:
    count: 3
    depends_on: etcd
    unprivileged: true           # PostgreSQL refuses to run as root
    ports: {client: 5432, api: 8008}
    programs:
      - name: patroni
        command: PATH={option.bin}:$PATH exec '{option.patroni}' patroni.yml
        files:
          patroni.yml: |
            scope: squall
            name: {name}
            restapi: {listen: "{address}:{port.api}", connect_address: "{address}:{port.api}"}
            etcd3: {hosts: "{etcd.endpoints.api}"}
            bootstrap:
              dcs:
                ttl: 20
                loop_wait: 1
                retry_timeout: 3
                synchronous_mode: {option.synchronous}
                synchronous_mode_strict: {option.synchronous}
                postgresql: {use_pg_rewind: true}
              initdb: [{encoding: UTF8}, data-checksums]
              post_init: "psql -c 'CREATE TABLE elements (k int, v int, PRIMARY KEY (k, v))' -d"
            postgresql:
              listen: "{address}:{port.client}"
              connect_address: "{address}:{port.client}"
              data_dir: "{data}/pg"
              pgpass: "{data}/pgpass"
              pg_hba: [host all all 0.0.0.0/0 trust, host replication all 0.0.0.0/0 trust]
              authentication: {superuser: {username: postgres}, replication: {username: replicator}}
              parameters: {unix_socket_directories: "", shared_buffers: 16MB}
    ready: {http: /health, port: api}
    leader: {http: /primary, port: api}

trouble: ["PANIC:", "TRAP:"]

client: {command: ["{option.python}", client.py]}
