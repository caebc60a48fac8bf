import json

import squall

squall.connect(lambda node: node)


def ask(node, op):
    with node.socket(timeout=1) as connection, connection.makefile("rw") as stream:
        print(json.dumps([op.key, op.value]), file=stream, flush=True)
        return json.loads(stream.readline())


squall.handle("read")(ask)
squall.handle("write")(ask)
squall.main()
