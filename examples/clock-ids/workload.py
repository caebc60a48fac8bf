"""The client of the built-in workload `unique-ids`, which does the checking."""

import squall


@squall.handle("ids.generate")
def generate(app: squall.Node, op: squall.Op) -> str:
    return app.http("POST", "/ids").body.decode()


squall.main()
