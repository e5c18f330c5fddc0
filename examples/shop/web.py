"""Counts visits in Redis. Each request resolves the name of the cache, so it follows a cache that has moved."""

import functools
import select
import signal
import socket
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis

# Skein stops sending connections when Docker has sent SIGTERM. Some are already on their way.
DRAIN_SECONDS = 2


@functools.cache
def cache_at(address: str) -> redis.Redis:
    return redis.Redis(address, socket_timeout=3)


class Shop(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if self.path == "/health":
            return self.answer(200, "ok")
        print(f"{self.headers['X-Real-IP']} through {self.client_address[0]}\n", end="", flush=True)
        try:
            visits = cache_at(socket.gethostbyname("cache")).incr("visits")
        except (redis.RedisError, socket.gaierror) as error:
            return self.answer(500, str(error))
        self.answer(200, f"{socket.gethostname()}: visit {visits}")

    def answer(self, status: int, text: str) -> None:
        body = f"{text}\n".encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 1024
    # Closing the server waits for running requests.
    daemon_threads = False


with Server(("", 8000), Shop) as server:
    signal.signal(signal.SIGTERM, lambda *_: threading.Timer(DRAIN_SECONDS, server.shutdown).start())
    server.serve_forever()
    # On a busy machine, connections still wait in the socket's queue. Closing the socket would reset them.
    while select.select([server], [], [], 0)[0]:
        server.handle_request()
