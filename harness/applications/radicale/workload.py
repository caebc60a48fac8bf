"""Contacts are added to a few address books, each once, and must stay as they were."""

import base64
import re

import squall

BOOKS = 8
LOGIN = {"Authorization": "Basic " + base64.b64encode(b"ada:").decode()}
ADDRESS_BOOK = """<mkcol xmlns="DAV:" xmlns:c="urn:ietf:params:xml:ns:carddav"><set><prop>
<resourcetype><collection/><c:addressbook/></resourcetype></prop></set></mkcol>"""


def card(number: int) -> str:
    fields = f"UID:{number}\r\nFN:Person {number}\r\nN:{number};Person;;;\r\n"
    return f"BEGIN:VCARD\r\nVERSION:3.0\r\n{fields}END:VCARD\r\n"


def expect(response: squall.Response, status: int) -> str:
    if response.status != status:
        raise squall.Info(f"status {response.status}: {response.body!r}")
    return response.body.decode()


@squall.setup
def create_books(node: squall.Node) -> None:
    for book in range(BOOKS):
        expect(node.http("MKCOL", f"/ada/{book}/", ADDRESS_BOOK, LOGIN), 201)


@squall.operation(key=lambda draw: draw.randrange(BOOKS), value=lambda d: d.unique)
def add(node: squall.Node, op: squall.Op) -> None:
    headers = {**LOGIN, "Content-Type": "text/vcard", "If-None-Match": "*"}
    path = f"/ada/{op.key}/{op.value}.vcf"
    expect(node.http("PUT", path, card(op.value), headers), 201)


@squall.final
def audit(node: squall.Node, history: squall.History) -> None:
    for book in range(BOOKS):
        response = node.http("GET", f"/ada/{book}/", None, LOGIN, timeout=10)
        squall.always("no address book is lost", response.status != 404, f"book {book}")
        text = "" if response.status == 404 else expect(response, 200)
        stored = re.findall(r"BEGIN:VCARD.*?END:VCARD\r\n", text, re.DOTALL)
        for op in history.of("add", "ok"):
            if op.key == book:
                is_kept = stored.count(card(op.value)) == 1
                squall.always("a contact is kept", is_kept, f"contact {op.value}", [op])
        sent = {
            card(op.value) for op in history.of("add", "ok", "info") if op.key == book
        }
        others = set(stored) - sent
        squall.always("no contact is invented", not others, str(sorted(others)))


squall.main()
