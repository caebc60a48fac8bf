# A job queue that flushes its log after each write.
name: beanstalkd
package: beanstalkd python3
version: [beanstalkd, -v]
ports: {client: 11300}
supports: [queue.enqueue, queue.dequeue]
programs:
  - name: beanstalkd
    command: [beanstalkd, -l, "{address}", -p, "{port.client}", -b, "{data}", -f0]
ready: {port: client}
client: {command: [/usr/bin/python3, client.py]}
vary:
  nodes: [1]
  # A job whose worker has gone is handed out again, after younger ones.
  workloads: {queue: {at_least_once: true}}
