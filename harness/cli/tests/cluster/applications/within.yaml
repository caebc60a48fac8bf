# Two roles with leaders of their own, and one without. Every node sends packets to the others.
name: within
roles:
  web:
    count: 3
    command: &chatter
      [bash, -c, 'while sleep 0.5; do for to in web1 web2 db1 db2 cache; do echo > /dev/udp/$to/9; done; done']
    leader: {command: [test, "{id}", "=", "1"]}
    maintenance: {reload: [echo, "reloaded {name}"]}
  db:
    count: 3
    command: *chatter
    lists: {names: {each: "{name}", join: " "}}
    leader: {command: [test, "{id}", "=", "2"]}
    maintenance: {vacuum: [echo, "vacuumed {name}"]}
    # The node that is asked keeps the list, and accepts only the numbers within the role.
    members:
      list: 'for name in {names}; do test -e out-$name || echo $name; done'
      remove: 'test {member.name} = db{member.id} && touch out-{member.name}'
      add: 'rm -f out-{member.name}'
  cache: {command: *chatter}
