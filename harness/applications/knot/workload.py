"""Names are registered at the primary, each once, and must reach the secondary."""

import dns.query
import dns.rcode
import dns.rdatatype
import dns.update
import squall


def records(host: str, port: int) -> set[tuple[str, str]]:
    """The names and texts of the zone's TXT records."""
    return {
        (str(group.name), record.strings[0].decode())
        for message in dns.query.xfr(host, "test.", port=port, lifetime=5)
        for group in message.answer
        if group.rdtype == dns.rdatatype.TXT
        for record in group
    }


def record_of(op: squall.Op) -> tuple[str, str]:
    return f"host{op.value}", f"owner{op.value}"


@squall.operation(value=lambda draw: draw.unique)
def register(primary: squall.Node, op: squall.Op) -> None:
    name, text = record_of(op)
    update = dns.update.UpdateMessage("test.")
    update.add(name, 60, "TXT", text)
    with primary.socket() as connection:
        connection.setblocking(False)
        reply = dns.query.tcp(update, primary.host, timeout=2, sock=connection)
    if reply.rcode() != dns.rcode.NOERROR:
        raise squall.Info(dns.rcode.to_text(reply.rcode()))


@squall.eventually("the secondary has the primary's records")
def copied(primary: squall.Node, _: squall.History) -> bool | str:
    (secondary,) = squall.nodes("secondary")
    copy = records(secondary.host, secondary.ports["dns"])
    differing = copy ^ records(primary.host, primary.port)
    return f"{len(differing)} records differ" if differing else True


@squall.final
def audit(primary: squall.Node, history: squall.History) -> None:
    stored = records(primary.host, primary.port)
    for op in history.of("register", "ok"):
        record = record_of(op)
        squall.always("no record is lost", record in stored, str(record), [op])
    others = stored - {record_of(op) for op in history.of("register", "ok", "info")}
    squall.always("no record is invented", not others, str(sorted(others)))


squall.main()
