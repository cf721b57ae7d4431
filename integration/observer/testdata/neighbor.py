"""A service that is copied by the tests of clones. Its first argument is its role."""

import http.server
import os
import pathlib
import socket
import sys
import time

ENTRIES = pathlib.Path("/data/entries")


def count() -> int:
    return ENTRIES.stat().st_size if ENTRIES.exists() else 0


def note_start() -> None:
    """Keeps the number of entries that the task has found."""
    pathlib.Path("/tmp/found").write_text(str(count()))


def debit() -> None:
    """Writes each entry before the other side does, so it is never behind, and at most one ahead."""
    note_start()
    while True:
        try:
            with socket.create_connection(("credit", 8000), timeout=60) as peer, ENTRIES.open("ab", buffering=0) as file:
                replies = peer.makefile()
                while True:
                    peer.sendall(b"%d\n" % count())
                    if not replies.readline():
                        break
                    file.write(b".")
                    time.sleep(0.005)
        except OSError:
            time.sleep(0.2)


def credit() -> None:
    note_start()
    with socket.create_server(("", 8000)) as server, ENTRIES.open("ab", buffering=0) as file:
        while True:
            peer, _ = server.accept()
            with peer:
                for line in peer.makefile():
                    file.write(b"." * (int(line) - count()))
                    peer.sendall(b"ok\n")


def reach() -> None:
    """Prints the addresses that accept a connection."""
    for address in sys.argv[2:]:
        host, port = address.rsplit(":", 1)
        try:
            socket.create_connection((host, int(port)), timeout=2).close()
            print("reached", address)
        except OSError:
            pass


def serve() -> None:
    os.chdir("/tmp")
    http.server.ThreadingHTTPServer(("", 8000), http.server.SimpleHTTPRequestHandler).serve_forever()


{"debit": debit, "credit": credit, "reach": reach, "serve": serve}[sys.argv[1]]()
