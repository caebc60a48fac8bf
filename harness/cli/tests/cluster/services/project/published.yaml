services:
  short: {image: server, command: listen 0 8080, ports: ["127.0.0.1:80:8080"]}
  long: {image: server, command: listen 0 8081, ports: [{target: 8081, published: "18080"}]}
  many: {image: server, command: listen 0 9000, ports: ["9000:9000", "[::1]:9000:9000", "127.0.0.2:80:9000", "9001-9070:9001-9070"]}
x-squall:
  test:
    pause: 100ms
    workload:
      - bash
      - -c
      - grep ^10 < /dev/tcp/localhost/80 && grep ^10 < /dev/tcp/127.0.0.1/18080 && ! (true < /dev/tcp/127.0.0.1/8081)
