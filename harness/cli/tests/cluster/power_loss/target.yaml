name: files
ports: {client: 7000}
promises: linearizable
supports: [ids.generate]
programs:
  - name: show
    # Only the first start changes files. What a setup step writes would be durable.
    command: mkdir /tmp/changed 2> /dev/null && python3 -S {dir}/node.py change; exec python3 -S {dir}/node.py show
ready: {port: client}
client: {command: [python3, -S, "{dir}/client.py"]}
