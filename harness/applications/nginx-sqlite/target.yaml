# Transactions on lists: nginx in front of two Gunicorn workers that share a database of SQLite.
name: nginx-sqlite
package: nginx gunicorn
requires: [/usr/sbin/nginx, /usr/bin/gunicorn]
supports: [append.txn]
promises: strict-serializable
roles:
  app:
    ports: {http: 8000}
    setup: {command: [/usr/bin/python3, "{dir}/lists.py"]}
    command: [/usr/bin/gunicorn, --bind, "{address}:{port.http}", --workers, "2", --pythonpath, "{dir}", "lists:application"]
    ready: {http: /health, port: http}
  proxy:
    depends_on: [app]
    unprivileged: true
    ports: {client: 8080}
    programs:
      - name: nginx
        command: [/usr/sbin/nginx, -p, "{data}", -c, nginx.conf]
        files:
          nginx.conf: |
            daemon off;
            pid {run}/nginx.pid;
            error_log stderr;
            events { }
            http {
              access_log off;
              client_body_temp_path body;
              proxy_temp_path proxy;
              fastcgi_temp_path fastcgi;
              scgi_temp_path scgi;
              uwsgi_temp_path uwsgi;
              server {
                listen {address}:{port.client};
                location / {
                  proxy_pass http://{app.address}:{app.port.http};
                  proxy_connect_timeout 2s;
                  proxy_read_timeout 5s;
                }
              }
            }
    ready: {http: /health, port: client}
client: {command: [/usr/bin/python3, client.py]}
