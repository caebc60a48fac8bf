# `caller` checks what each fault does to its requests, once `own-go` has begun. The tests add the role `server`.
name: requests
roles:
  caller:
    depends_on: server
    command: [/usr/bin/python3, "{dir}/caller.py", PROTOCOL]
    ready: {command: test -e waiting}
    faults:
      own-go: {begin: touch go, prove: test -e go -a -e checked, end: rm go}
