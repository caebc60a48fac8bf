# Counters: Flask under Gunicorn, on three members of etcd.
name: flask-etcd
package: python3-flask gunicorn etcd-server
requires: [/usr/bin/gunicorn]
roles:
  db: {system: etcd, count: 3}
  app:
    depends_on: [db]
    ports: {client: 8000}
    env: {MEMBERS: "{db.endpoints.client}"}
    command: [/usr/bin/gunicorn, --bind, "{address}:{port.client}", --threads, "8", --pythonpath, "{dir}", "counters:app"]
    ready: {http: /counters/0, port: client}
client: {command: [/usr/bin/python3, workload.py]}
