"""An HTTP server that starts slowly, and exits on SIGTERM without finishing its requests."""

import hashlib
import http.server
import os
import signal
import socketserver
import time


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        fault = os.environ["FAULT"]
        needs_request_id = os.environ["VERSION"] != "0"
        if self.path == "/login" or (needs_request_id and "X-Request-Id" not in self.headers):
            self.send_error(500)
        elif fault == "not found":
            self.send_error(404)
        elif fault == "redirect loop":
            self.redirect("/")
        elif fault == "error behind a redirect":
            self.redirect("/login")
        else:
            self.respond("ok")

    def redirect(self, path):
        self.send_response(302)
        self.send_header("Location", path)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def do_POST(self):
        """Responds to /upload/SECONDS with the body's checksum, after that time."""
        body = self.rfile.read(int(self.headers["Content-Length"]))
        time.sleep(float(os.path.basename(self.path)))
        self.respond(hashlib.sha256(body).hexdigest())

    def respond(self, text):
        self.send_response(200)
        self.send_header("X-Version", os.environ["VERSION"])
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_request(self, *_):
        pass


class Server(socketserver.ThreadingTCPServer):
    request_queue_size = 128


# Without a handler, the first process of a container would ignore the signal.
signal.signal(signal.SIGTERM, lambda *_: os._exit(128 + signal.SIGTERM))
time.sleep(float(os.environ["START_SECONDS"]))
Server((os.environ["ADDRESS"], int(os.environ["PORT"])), Handler).serve_forever()
