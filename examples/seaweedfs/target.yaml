# SeaweedFS: each node is a master, a volume server and a filer with an embedded store of its own.
name: seaweedfs
install: |
  apt-get install curl python3
  micromamba create -y -n seaweedfs -c conda-forge seaweedfs
  micromamba activate seaweedfs
options:
  filer: own                     # whose filer a client uses: that of its own node, or of the first
requires: [weed, curl, python3]
version: "weed version 2>/dev/null | awk '{print $3}'"
ports: {client: 8888, master: 9333, volume: 8080}
lists: {masters: {each: "{address}:{port.master}", of: all, join: ","}}
promises: linearizable           # what one filer gives; several are only eventually consistent
supports: [read, write]

# Not `weed server`: in 4.18 it dials its own Unix socket for the masters of other nodes if they have the same port.
programs:
  - name: master                 # replication 001: two copies of each file
    command: >-
      exec weed -logtostderr master -ip={address} -port={port.master} -peers={masters} -mdir=.
      -telemetry=false -defaultReplication=001 -volumeSizeLimitMB=64
  - name: volume                 # -dir is split at commas, which the full path of the data folder can have
    command: exec weed -logtostderr volume -ip={address} -port={port.volume} -master={masters} -dir=. -preStopSeconds=0
  - name: filer                  # a new one copies from the oldest, and exits if that does not listen yet
    command: >-
      until [ {name} = {first.name} ] || [ -d filerldb2 ] || curl -so /dev/null -m 2 {first.address}:{port.client};
      do sleep 0.2; done;
      exec weed -logtostderr filer -ip={address} -port={port.client} -master={masters} -defaultStoreDir=.

# A filer answers reads at once, but a new leader waits about 15 s before it makes volumes for writes. Its first
# volume can be writable for a moment before that, so the probe writes twice.
ready:
  command: >-
    write="curl -fsS -m 2 -X PUT -d ready http://{address}:{port.client}/ready/{name}";
    $write && sleep 0.2 && $write
leader: {http: /cluster/status, port: master, contains: '"IsLeader":true'}
trouble: ["panic: "]

client: {command: [python3, client.py]}

vary:
  nodes: 3                       # each file has two copies
  ready_limit: 120s
  leave_out: [power-loss]        # files are flushed only on request
