# MongoDB: a replica set with a member on each node.
name: mongodb
install: |
  apt-get install python3-venv
  python3 -m venv "{dir}/venv"
  "{dir}/venv/bin/pip" install -r "{dir}/requirements.txt"
  micromamba create -y -n mongodb -c conda-forge mongodb
  micromamba activate mongodb
requires: [mongod, "{dir}/venv/bin/python"]
version: "venv/bin/python -c 'import pymongo' && mongod --version | sed -n 's/^db version v//p'"
options:
  write: majority                # write concern: majority, or 1 for the primary alone
  read: linearizable             # read concern: linearizable, or local
ports: {client: 27017}
promises: linearizable           # what people take the primary for
supports: [read, write, cas]

programs:
  - name: mongod
    command:
      [mongod, --replSet, squall, --bind_ip, "{address}", --port, "{port.client}", --dbpath, "{data}",
       --wiredTigerCacheSizeGB, "0.25",
       # Its statistics count the rounds of a busy loop, so simulations would not repeat.
       --setParameter, diagnosticDataCollectionEnabled=false]

bootstrap:
  after: {port: client}
  command: "{dir}/venv/bin/python {dir}/found.py {members}"
lists:
  members: {each: "{address}:{port.client}", join: " "}

ready: {command: ["{dir}/venv/bin/python", -S, "{dir}/hello.py", "{address}", "{port.client}"]}
leader: {command: ["{dir}/venv/bin/python", -S, "{dir}/hello.py", "{address}", "{port.client}"], contains: leads}
trouble: ["Fatal assertion", "Invariant failure"]

client: {command: [venv/bin/python, client.py], per_process: true}

vary: {nodes: 3, ready_limit: 60s, warm_up: 2s, op_timeout: 3s}
