"""A MinIO server with one bucket, and a proxy that counts what clients ask of it."""

import http.client
import secrets
import threading
import time
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit
from xml.etree import ElementTree

import packages
from lab import Lab, check, first_line, run, succeeds, wait_for

BUCKET = "hunts"
PORT = 9000
REGION = "us-east-1"


def install() -> None:
    packages.debian("curl:curl")
    packages.conda(minio="minio-server")


class Minio:
    def __init__(self, lab: Lab, address: str = "127.0.0.1") -> None:
        self.lab, self.address = lab, address
        self.url = f"http://{address}:{PORT}"
        self.user, self.password = "squall", secrets.token_hex(16)
        self.env = {
            "AWS_ACCESS_KEY_ID": self.user,
            "AWS_SECRET_ACCESS_KEY": self.password,
            "AWS_REGION": REGION,
            "AWS_ENDPOINT_URL": self.url,
        }
        self.version = first_line("minio", "--version")
        self.start()
        self.request("PUT", "")

    def start(self) -> None:
        folder = self.lab.directory("minio")
        self.server = self.lab.start(
            "minio",
            *("minio", "server", f"--address={self.address}:{PORT}"),
            *(f"--certs-dir={folder}/certs", folder / "data"),
            env={
                "HOME": str(folder),
                "MINIO_ROOT_USER": self.user,
                "MINIO_ROOT_PASSWORD": self.password,
                "MINIO_UPDATE": "off",
                "MINIO_BROWSER": "off",
                "MINIO_CALLHOME_ENABLE": "off",
            },
        )
        health = f"{self.url}/minio/health/cluster"
        wait_for("MinIO", lambda: succeeds("curl", "-f", health, env=self.lab.env))

    def kill(self) -> None:
        self.server.kill()
        self.server.wait()

    def request(self, method: str, tail: str) -> str:
        signed = (f"aws:amz:{REGION}:s3", "--user", f"{self.user}:{self.password}")
        command = ("curl", "--fail-with-body", "-sS", "-X", method, "--aws-sigv4")
        url = f"{self.url}/{BUCKET}{tail}"
        return run(*command, *signed, url, env=self.lab.env).stdout

    def sizes(self) -> dict[str, int]:
        listing = ElementTree.fromstring(self.request("GET", ""))
        complete = listing.findtext("{*}IsTruncated") == "false"
        check(complete, "the bucket has more than 1,000 objects; list it in pages")
        return {
            item.findtext("{*}Key", ""): int(item.findtext("{*}Size", ""))
            for item in listing.iterfind("{*}Contents")
        }


@dataclass(frozen=True)
class Request:
    time: float
    # The method, or LIST, which providers price like a write.
    kind: str
    path: str
    # None if the server was down.
    status: int | None
    sent: int
    received: int


class Meter(ThreadingHTTPServer):
    """Passes one client's requests on unchanged, so that their signatures hold."""

    def __init__(self, minio: Minio) -> None:
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.minio = minio
        self.requests: list[Request] = []
        url = f"http://127.0.0.1:{self.server_port}"
        self.env = {**minio.env, "AWS_ENDPOINT_URL": url}
        threading.Thread(target=self.serve_forever, daemon=True).start()
        minio.lab.cleanup.callback(self.shutdown)


class Forwarder(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Meter

    def forward(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        is_list = "prefix" in parse_qs(urlsplit(self.path).query)
        status, answer = None, b""
        upstream = http.client.HTTPConnection(self.server.minio.address, PORT)
        try:
            upstream.request(self.command, self.path, body, dict(self.headers))
            response = upstream.getresponse()
            status, answer = response.status, response.read()
            self.send_response_only(status)
            for name, value in response.getheaders():
                if name.lower() == "transfer-encoding":
                    name, value = "Content-Length", str(len(answer))
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(answer)
        except (OSError, http.client.HTTPException):
            self.close_connection = True
        finally:
            upstream.close()
        kind = "LIST" if is_list else self.command
        self.server.requests.append(
            Request(time.time(), kind, self.path, status, len(body), len(answer))
        )

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward
