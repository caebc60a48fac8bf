# Sets: HAProxy in front of two servers in Node.js, which keep them in Redis.
name: haproxy-redis
package: haproxy nodejs redis-server
requires: [/usr/sbin/haproxy, node]
supports: [set.add, set.read]
promises: linearizable
roles:
  db: {system: redis, options: {fsync: always}}
  app:
    count: 2
    depends_on: [db]
    ports: {http: 8000}
    command: [node, "{dir}/server.js", "{address}", "{port.http}", "{db.address}", "{db.port.client}"]
    ready: {http: /sets/0, port: http}
  proxy:
    depends_on: [app]
    ports: {client: 8080}
    programs:
      - name: haproxy
        command: [/usr/sbin/haproxy, -db, -f, haproxy.cfg]
        files:
          haproxy.cfg: |
            global
              maxconn 200
            listen sets
              bind {address}:{port.client}
              mode http
              timeout connect 500ms
              timeout client 5s
              timeout server 3s
              option redispatch
              option httpchk GET /health
              server app1 app1:{app.port.http} check
              server app2 app2:{app.port.http} check
    ready: {http: /sets/0, port: client}
client: {command: [/usr/bin/python3, client.py]}
