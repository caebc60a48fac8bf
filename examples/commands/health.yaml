# No test code: faults must not make Redis crash, and it must become ready again.
name: health
roles:
  cache: redis
