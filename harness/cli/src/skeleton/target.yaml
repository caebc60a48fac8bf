# How to start NAME, how to check that it is ready, and its client. Try it: squall doctor NAME/target.yaml
# Placeholders in braces: {name} {id} {index} {address} {data} {run} {count} {first.name} {first.address} {dir}, and
# {port.X} {option.X} and each list by its name. Double the braces to write them literally.
name: NAME
# package: NAME-server                   # the Debian package to name when something is missing
# requires: [NAME, NAMEctl]              # programs that must be installed
# root: ./NAME-1.0                       # an unpacked root directory, {root}
# version: [NAME, --version]             # the first line of its output is the version
# options: {sync: "yes"}                 # {option.sync}; a campaign changes it: targets: [{./target.yaml: {sync: "no"}}]
ports: {client: 7777}                    # clients connect to the port named `client`
lists:
  peers: {each: "{name}={address}:{port.client}", join: ",", of: others}     # of: all | others

# What its documentation claims: a model of `squall list models`, or {default: …, option=value: …}.
promises: linearizable
# What the client below can do; workloads say what they need in `squall list workloads`.
# Without `cas`, use the workload {register: {cas: 0}}.
supports: [read, write, cas]

# unprivileged: true                     # for programs that refuse to run as root, or drop privileges
# shared: {token: {command: [NAMEctl, keygen]}}      # generated on the first node: {shared.token}
# setup:                                 # done once on each node, before the first start
#   - {on: first, command: "mkdir -p db"}            # on: all | first | rest | [n1, n3]
# start: one-by-one                      # wait for each node to be ready; or together
programs:                                # a list is a command with its arguments, a string is run by the shell
  - name: NAME
    command: [python3, "{dir}/server.py", "{address}", "{port.client}"]
    # env: {LEVEL: info}
    # files: {NAME.conf: "listen {address}\npeers {peers}\n"}       # written below {data} before each start
# bootstrap: {on: first, after: {port: client}, command: [NAMEctl, init]}    # done once, when all were started

ready: {port: client}                    # or {http: /health, port: client, contains: ok}, or {command: […]}
# healed: {command: [NAMEctl, status], contains: in sync}      # checked in addition to `ready` after the faults
# leader: {command: "NAMEctl -h {address} role", contains: leader}
# logs: [db/NAME.log]                    # its own log files; stdout and stderr are always kept
trouble: ["panic: "]                     # log messages that only a failure prints

client: {command: [python3, client.py]}  # runs in this folder, in the cluster's network
