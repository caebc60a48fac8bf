# A zone of Knot DNS that takes dynamic updates, and a secondary that copies it. Both keep changes only in their
# journals, which they flush.
name: knot
package: knot python3-dnspython
version: [/usr/sbin/knotd, --version]
roles:
  primary:
    ports: {client: 5300}
    setup:
      files:
        test.zone: |
          test. 60 SOA ns.test. admin.test. 1 10 5 604800 60
          test. 60 NS ns.test.
          ns.test. 60 A {address}
      command: ["true"]
    programs:
      - name: knotd
        command: [/usr/sbin/knotd, -c, knot.conf]
        files:
          knot.conf: |
            server:
              rundir: "{run}"
              listen: {address}@{port.client}
            database:
              storage: "{data}"
            remote:
              - id: secondary
                address: {secondary.address}@{secondary.port.dns}
            acl:
              - id: everybody
                action: [update, transfer]
            zone:
              - domain: test.
                storage: "{data}"
                zonefile-sync: -1
                acl: everybody
                notify: secondary
    ready: {port: client}
  secondary:
    ports: {dns: 5300}
    programs:
      - name: knotd
        command: [/usr/sbin/knotd, -c, knot.conf]
        files:
          knot.conf: |
            server:
              rundir: "{run}"
              listen: {address}@{port.dns}
            database:
              storage: "{data}"
            remote:
              - id: primary
                address: {primary.address}@{primary.port.client}
            acl:
              - id: everybody
                action: [notify, transfer]
            zone:
              - domain: test.
                storage: "{data}"
                zonefile-sync: -1
                zonefile-load: none
                journal-content: all
                acl: everybody
                master: primary
    ready: {port: dns}
client: {command: [/usr/bin/python3, workload.py]}
