# Services that take longer than squall's own limits. `after-exposing` prints whether it has been started too early.
services:
  exposing: {image: server, command: listen 20 9000}
  after-exposing: {image: box, command: connect exposing 9000, depends_on: {exposing: {condition: service_healthy}}}
  # The wait for this one begins at 20 s, when `exposing` is ready.
  retrying: {image: box, command: late 105, healthcheck: {start_period: 10s, interval: 20s, retries: 4}}
  after-retrying: {image: box, command: idle, depends_on: {retrying: {condition: service_healthy}}}
  slow-check: {image: box, command: idle, healthcheck: {test: sleep 8, timeout: 30s}}
  slow-start: {image: box, command: late 25, healthcheck: {start_period: 30s}}
  slow-stop:
    image: box
    entrypoint: [sh, -c, 'trap "sleep 7; echo saved; exit" TERM; sleep 9999 & wait']
    healthcheck: {disable: true}
    stop_grace_period: 10s
  tls:
    image: server
    command: listen 0 8080
    ports: ["8443:8443", {target: 53, protocol: udp}, {target: 8080}]
  worker: {image: server, command: idle}
  debugged: {image: server, command: idle, expose: [5678]}
