name: store
options: {mode: correct}
ports: {client: 7000}
promises: {default: linearizable, mode=late: sequential, mode=late-then-silent: sequential,
  mode=forgets-weakly: serializable}
supports: [read, write, cas, set.add, set.read, append.txn, wr.txn, rows.txn, queue.enqueue, queue.dequeue, log.send, log.poll,
  log.assign, counter.add, counter.increment, counter.read, ids.generate, bank.transfer, bank.read, skew.insert,
  map.read, map.write, map.delete, map.scan, map.delete-range,
  lock.acquire, lock.renew, lock.release, lock.write, lease.grant, lease.read, watch.change, watch.watch, replica.digest]
# Only the store on n1 is used. Clients of other nodes connect to it too, and say which node they stand for.
programs: [{name: store, command: [python3, -BS, "{dir}/store.py", "{option.mode}"]}]
ready: {port: client}
client: {command: [python3, -BS, "{dir}/client.py", "{option.mode}"]}
