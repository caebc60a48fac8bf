name: ledger
options: {way: library, bug: none, sdk: "", output: ""}
ports: {client: 7000}
supports: [ids.generate]
promises: linearizable
setup:
  - command: |
      sh -c 'echo "{\"prepared\": 1}" >> "$ANTITHESIS_OUTPUT_DIR/sdk.jsonl"'
programs:
  - name: server
    command: |
      [ -z "{option.output}" ] || export ANTITHESIS_SDK_LOCAL_OUTPUT="{option.output}"
      exec /usr/bin/python3 -S -B {dir}/program.py {option.way} {option.bug}
    env: {PYTHONPATH: "{option.sdk}"}
ready: {port: client}
client: {command: [/usr/bin/python3, -S, -B, program.py, file, client]}
