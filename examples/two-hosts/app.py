"""Counts visits in Redis."""

import socket
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


def count_visit() -> int:
    with socket.create_connection(("db", 6379), timeout=3) as redis:
        redis.sendall(b"INCR visits\r\n")
        return int(redis.makefile().readline().removeprefix(":"))


class App(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        body = f"{socket.gethostname()}: visit {count_visit()}\n".encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


ThreadingHTTPServer(("", 8000), App).serve_forever()
