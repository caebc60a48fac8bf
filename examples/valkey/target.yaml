# Valkey Cluster: a server on each node with a third of the keys, and no replicas. Each change goes to a log on disk.
name: valkey
install: |
  apt-get install python3-redis
  # Debian 13 and newer also have it: apt-get install valkey-server
  micromamba create -y -n valkey -c conda-forge valkey-server
  micromamba activate valkey
options:
  python: /usr/bin/python3       # an interpreter that has redis-py
  fsync: everysec                # appendfsync: everysec (the default), or always
  rewrite_size: 64mb             # auto-aof-rewrite-min-size: the log is not rewritten while it is smaller
  rdb_preamble: "yes"            # aof-use-rdb-preamble: whether a rewritten log begins with a snapshot
  intset_entries: 512            # set-max-intset-entries: larger sets change their encoding
requires: [valkey-server, valkey-cli]
version: "'{option.python}' -c 'import redis' && valkey-server --version | sed 's/.* v=\\([^ ]*\\).*/\\1/'"
ports: {client: 6379}
lists:
  members: {each: "{address}:{port.client}", join: " "}
promises: linearizable           # a key has one server, which executes one command after the other
supports: [set.add, set.read]

programs:
  - name: valkey
    command: [valkey-server, valkey.conf]
    files:
      valkey.conf: |
        bind {address}
        port {port.client}
        protected-mode no
        save ""
        appendonly yes
        appendfsync {option.fsync}
        auto-aof-rewrite-min-size {option.rewrite_size}
        aof-use-rdb-preamble {option.rdb_preamble}
        set-max-intset-entries {option.intset_entries}
        cluster-enabled yes
        cluster-require-full-coverage no

bootstrap:
  after: {port: client}
  command: valkey-cli --cluster create {members} --cluster-yes

ready:
  - {command: "valkey-cli -h {address} cluster info", contains: "cluster_state:ok"}
  - {command: "valkey-cli -h {address} cluster info", contains: "cluster_known_nodes:{count}"}
trouble: ["Guru Meditation", "' is not true", "crashed by signal"]

client: {command: ["{option.python}", client.py]}

vary:
  nodes: 3
  options:
    fsync: [always, always, everysec]
    rewrite_size: [1kb, 16kb, 64mb]
    rdb_preamble: ["yes", "no"]
    intset_entries: [4, 512]
  workloads: {set: {every_node: false}}    # a key is on one node only
  # With everysec the server can answer before it has even written the log, if the last flush is still running.
  leave_out: {fsync=everysec: [kill]}
