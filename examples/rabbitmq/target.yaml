# RabbitMQ: a cluster of three with a queue for each key, replicated either by Raft or by mirroring.
name: rabbitmq
package: rabbitmq-server python3
options:
  queue: quorum                  # quorum | classic: a queue of the old kind, mirrored to all nodes
  acknowledge: "no"              # yes: a message stays in its queue until its consumer has acknowledged it
requires: [/usr/lib/rabbitmq/bin/rabbitmq-server, /usr/lib/rabbitmq/bin/rabbitmqctl, erl]
version: [dpkg-query, -W, "-f=${Version}", rabbitmq-server]
ports: {client: 5672}
lists:
  peers: {each: "cluster_formation.classic_config.nodes.{id} = rabbit@{name}", join: "\n"}
promises: linearizable
supports: [queue.enqueue, queue.dequeue]

programs:
  - name: rabbitmq
    # The script in /usr/sbin insists on the user `rabbitmq`; the one behind it does not.
    command: [/usr/lib/rabbitmq/bin/rabbitmq-server]
    env:
      HOME: "{data}"
      RABBITMQ_NODENAME: "rabbit@{name}"
      RABBITMQ_CONFIG_FILE: "{data}/rabbitmq.conf"
      RABBITMQ_ENABLED_PLUGINS_FILE: "{data}/plugins"
      RABBITMQ_MNESIA_BASE: "{data}/mnesia"
      RABBITMQ_LOG_BASE: "{data}/log"
      RABBITMQ_LOGS: "-"
      # A secret that the nodes share, dead links noticed within 5 s, and one scheduler, for small machines.
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: "-setcookie squall -kernel net_ticktime 4 +S 1:1 +sbwt none"
    files:
      plugins: "[].\n"
      rabbitmq.conf: |
        listeners.tcp.1 = {address}:{port.client}
        loopback_users = none
        cluster_partition_handling = autoheal
        cluster_formation.peer_discovery_backend = classic_config
        {peers}
        vm_memory_high_watermark.absolute = 400MB
        disk_free_limit.absolute = 50MB

bootstrap:                       # mirrors classic queues, which RabbitMQ 4 refuses; quorum queues have their own replicas
  after: {port: client}
  command: >
    [ {option.queue} = quorum ] ||
    HOME={data} RABBITMQ_CTL_ERL_ARGS="-setcookie squall" /usr/lib/rabbitmq/bin/rabbitmqctl -n rabbit@{name}
    set_policy mirrors . '{"ha-mode": "all", "ha-sync-mode": "automatic"}'

ready: {port: client}            # it listens once it has joined
trouble: ["Kernel pid terminated"]

client: {command: [python3, client.py], env: {QUEUE: "{option.queue}", ACKNOWLEDGE: "{option.acknowledge}"}}

vary:
  nodes: 3
  ready_limit: 120s
  warm_up: 2s
  op_timeout: 3s
  options: {acknowledge: "yes"}                # without it, a message is lost with its consumer's connection
  workloads: {queue: {at_least_once: true}}    # a message whose delivery is in doubt is delivered again
