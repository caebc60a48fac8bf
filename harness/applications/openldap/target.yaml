# One directory server on LMDB, which flushes each commit by default.
name: openldap
package: slapd python3-ldap3
requires: [/usr/sbin/slapd, /usr/sbin/slapadd]
ports: {client: 3890}
supports: [read, write, cas, set.add, set.read]
promises: linearizable
setup:
  - files:
      slapd.conf: |
        include /etc/ldap/schema/core.schema
        modulepath /usr/lib/ldap
        moduleload back_mdb
        database mdb
        directory db
        maxsize 104857600
        suffix o=test
        rootdn cn=admin,o=test
        rootpw not-a-secret
      base.ldif: |
        dn: o=test
        objectClass: organization
        o: test
    command: mkdir db && /usr/sbin/slapadd -f slapd.conf -l base.ldif
programs:
  - name: slapd
    # `-d none` keeps it in the foreground, and logs only what is important.
    command: [/usr/sbin/slapd, -d, none, -f, slapd.conf, -h, "ldap://{address}:{port.client}"]
ready: {port: client}
trouble: ["Assertion", "MDB_CORRUPTED", "MDB_PANIC"]
client: {command: [/usr/bin/python3, client.py]}
vary: {nodes: [1]}
