name: files
ports: {client: 7000}
promises: linearizable
supports: [ids.generate]
setup: [{command: [python3, -S, "{dir}/node.py", change]}]
programs: [{name: show, command: [python3, -S, "{dir}/node.py", show]}]
ready: {port: client}
client: {command: [python3, -S, "{dir}/client.py"]}
