"""A web server that misbehaves as $MODE says."""

import http.server
import os
import socket
import time

MODE = os.environ["MODE"]
STARTED = time.monotonic()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        status = 200
        if MODE == "hang":
            time.sleep(3600)
        elif MODE == "errors" or (MODE == "checkout" and self.path == "/checkout"):
            status = 500
        elif MODE == "warm-up" and time.monotonic() - STARTED < 15:
            status = 503
        self.send_response(status)
        self.send_header("X-Version", MODE)
        self.end_headers()


if MODE == "initialize":
    with socket.create_server(("127.0.0.1", 8000)):
        time.sleep(15)
if MODE == "lose-child" and os.fork() == 0:
    leak = []
    while True:
        leak.append(os.urandom(1 << 20))
published = socket.create_server(("127.0.0.1" if MODE == "local-port" else "", 9000))
http.server.ThreadingHTTPServer(("", 8000), Handler).serve_forever()
