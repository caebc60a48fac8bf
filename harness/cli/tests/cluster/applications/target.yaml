name: app
options: {mode: paths, back: back, python: /usr/bin/python3, host: name}
roles:
  back:
    ports: {a: 7001, b: 7002}
    programs:
      - {name: a, command: ["{option.python}", -S, "{dir}/node.py", "{option.back}", "{port.a}"]}
      - {name: b, command: ["{option.python}", -S, "{dir}/node.py", back, "{port.b}"]}
    ready: [{port: a}, {port: b}]
    jobs: {command: "echo done > job"}
    healed: {command: [test, -e, job]}
    restart: on-failure
  front:
    count: 2
    depends_on: back
    ports: {client: 7000}
    command: |
      [ {option.host} = name ] && back=back || back={back.address}
      A=$back:{back.port.a} B={back.endpoints.b} exec {option.python} -S {dir}/node.py front {port.client}
    ready: {port: client}
    leader: {command: [test, "{id}", "=", "2"]}
client: {command: ["{option.python}", -S, workload.py]}
