"""The HTTP server for the proxies, the readiness probe and the other servers."""

import contextlib
import http
import http.server
import json
import os
import shutil
import socket
import threading
import time
import urllib.error
from typing import TypedDict

from . import etcd, patroni, recovery, standby
from .archiver import Archiver
from .common import DATA, UNAVAILABLE, Failure, own_name, request

PORT = 8009
POLL_SECONDS = 0.25
VALID_SECONDS = 3
FAILOVER_SECONDS = 60


class Stored(TypedDict):
    """What a server's volume holds."""

    etcd: bool
    database: bool


class Report(TypedDict):
    """What the jobs, a restore and a hand-over need to know about a server."""

    name: str
    primary: bool
    free: int  # bytes on its volume
    problem: str  # of its archiving
    origin: recovery.Origin | None
    slots: int  # the failover slots that it has copied


def reports() -> list[Report]:
    """Returns the reports of the servers that respond."""
    try:
        _, _, hosts = socket.gethostbyname_ex(os.environ["PEERS"])
    except socket.gaierror:
        return []
    received = []
    for host in hosts:
        with contextlib.suppress(*UNAVAILABLE):
            received.append(json.loads(request(f"http://{host}:{PORT}/report", timeout=5)))
    return [report for report in received if "name" in report]  # chart 1.0.0 responds with other fields


def reports_with_primary() -> list[Report]:
    deadline = time.monotonic() + FAILOVER_SECONDS
    while True:
        received = reports()
        if any(report["primary"] for report in received):
            return received
        if time.monotonic() > deadline:
            raise Failure("no server is the primary")
        time.sleep(2)


def is_ready() -> bool:
    """Reports whether another server may be stopped."""
    return patroni.passes("readiness") and patroni.passes("read-only-quorum")


class Status(http.server.ThreadingHTTPServer):
    """Asks Patroni once for all proxies."""

    request_queue_size = 1024

    def __init__(self, archiver: Archiver) -> None:
        super().__init__(("", PORT), Handler)
        self.archiver = archiver
        self.is_handing_over = False
        self.role = (False, 0.0)  # whether this is the primary, and when Patroni was asked

    def start(self) -> None:
        threading.Thread(target=self.serve_forever, daemon=True).start()
        threading.Thread(target=self.poll, daemon=True).start()

    def poll(self) -> None:
        while True:
            asked_at = time.monotonic()
            try:
                request(f"{patroni.URL}/primary")
                self.role = (True, asked_at)
            except urllib.error.HTTPError:
                self.role = (False, asked_at)
            except UNAVAILABLE:
                pass  # the last result expires
            time.sleep(POLL_SECONDS)

    def refuse_clients(self) -> None:
        self.is_handing_over = True

    def primary_status(self) -> http.HTTPStatus:
        """After one 404, a proxy sends no new clients. After several other errors, it also closes their connections."""
        is_primary, asked_at = self.role
        if self.is_handing_over:
            return http.HTTPStatus.NOT_FOUND
        if time.monotonic() - asked_at > VALID_SECONDS:
            return http.HTTPStatus.SERVICE_UNAVAILABLE
        return http.HTTPStatus.OK if is_primary else http.HTTPStatus.NOT_FOUND

    def report(self) -> Report:
        return Report(
            name=own_name(),
            primary=self.primary_status() == http.HTTPStatus.OK,
            free=shutil.disk_usage(DATA).free,
            problem=self.archiver.problem(),
            origin=recovery.origin(),
            slots=standby.copied_slots(),
        )

    def handle_error(self, *_: object) -> None:
        """Proxies reset their connections once they have the status."""


class Handler(http.server.BaseHTTPRequestHandler):
    server: Status

    def do_GET(self) -> None:
        if self.path == "/primary":
            self.respond(self.server.primary_status())
        elif self.path == "/ready":
            self.respond(http.HTTPStatus.OK if is_ready() else http.HTTPStatus.SERVICE_UNAVAILABLE)
        elif self.path == "/report":
            self.respond(http.HTTPStatus.OK, json.dumps(self.server.report()))
        else:
            self.respond(http.HTTPStatus.OK, json.dumps(Stored(etcd=etcd.has_data(), database=patroni.has_database())))

    def respond(self, status: http.HTTPStatus, body: str = "") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        if self.server.primary_status() == http.HTTPStatus.OK:
            self.send_header("Shoal-Update-Order", "last")  # so that an update hands over only once
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, format: str, *_: object) -> None:
        pass
