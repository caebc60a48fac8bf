"""Registers and sets are entries whose attribute `description` has one value or many."""

import ldap3
import squall

SUCCESS, NO_SUCH_VALUE, NO_SUCH_ENTRY, ENTRY_EXISTS = 0, 16, 32, 68


@squall.connect
class Directory:
    def __init__(self, node: squall.Node) -> None:
        server = ldap3.Server(
            node.host, node.port, get_info=ldap3.NONE, connect_timeout=2
        )
        self.ldap = ldap3.Connection(
            server, "cn=admin,o=test", "not-a-secret", auto_bind=True, receive_timeout=2
        )

    def result(self, *expected: int) -> int:
        code: int = self.ldap.result["result"]
        if code != SUCCESS and code not in expected:
            raise squall.Info(str(self.ldap.result))
        return code

    def values(self, name: str) -> list[int]:
        self.ldap.search(
            f"cn={name},o=test", "(objectClass=*)", ldap3.BASE, attributes="description"
        )
        if self.result(NO_SUCH_ENTRY) != SUCCESS:
            return []
        return [int(v) for v in self.ldap.response[0]["raw_attributes"]["description"]]

    def create(self, name: str, value: int) -> bool:
        self.ldap.add(f"cn={name},o=test", "device", {"description": str(value)})
        return self.result(ENTRY_EXISTS) == SUCCESS

    def modify(self, name: str, *changes: tuple[str, int]) -> bool:
        """Applies all changes or none."""
        steps = [(how, [str(value)]) for how, value in changes]
        self.ldap.modify(f"cn={name},o=test", {"description": steps})
        return self.result(NO_SUCH_ENTRY, NO_SUCH_VALUE) == SUCCESS

    def store(self, name: str, how: str, value: int) -> None:
        # Another client may create the entry in between, but none removes it.
        assert (
            self.modify(name, (how, value))
            or self.create(name, value)
            or self.modify(name, (how, value))
        )

    def close(self) -> None:
        self.ldap.strategy.close()


@squall.handle("read")
def read(directory: Directory, op: squall.Op) -> int | None:
    values = directory.values(f"register{op.key}")
    squall.always("a register has at most one value", len(values) <= 1, str(values))
    return values[0] if values else None


@squall.handle("write")
def write(directory: Directory, op: squall.Op) -> None:
    directory.store(f"register{op.key}", ldap3.MODIFY_REPLACE, op.value)


@squall.handle("cas")
def cas(directory: Directory, op: squall.Op) -> str | None:
    name, (old, new) = f"register{op.key}", op.value
    if old is None:
        matched = directory.create(name, new)
    else:
        matched = directory.modify(
            name, (ldap3.MODIFY_DELETE, old), (ldap3.MODIFY_ADD, new)
        )
    return None if matched else "mismatch"


@squall.handle("set.add")
def add(directory: Directory, op: squall.Op) -> None:
    directory.store(f"set{op.key}", ldap3.MODIFY_ADD, op.value)


@squall.handle("set.read")
def elements(directory: Directory, op: squall.Op) -> list[int]:
    return directory.values(f"set{op.key}")


squall.main()
