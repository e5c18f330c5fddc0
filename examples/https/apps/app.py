"""Answers with the name of its container and the address of its client."""

import signal
import socket
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

# Proxies hear of a stop only after SIGTERM has been sent. With Podman, that takes up to a second.
DRAIN_SECONDS = 3


class App(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        body = f"{socket.gethostname()} greets {self.headers['X-Real-IP']}\n".encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 1024


with Server(("", 8000), App) as server:
    signal.signal(signal.SIGTERM, lambda *_: threading.Timer(DRAIN_SECONDS, server.shutdown).start())
    server.serve_forever()
