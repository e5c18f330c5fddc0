"""Counts visits in Redis. Each request resolves the name of the cache and connects to it."""

import socket
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis


class Shop(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if self.path == "/health":
            return self.answer(200, "ok")
        try:
            with redis.Redis("cache", socket_timeout=3) as cache:
                self.answer(200, f"{socket.gethostname()}: visit {cache.incr('visits')}")
        except redis.RedisError as error:
            self.answer(500, str(error))

    def answer(self, status: int, text: str) -> None:
        body = f"{text}\n".encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer(("", 8000), Shop).serve_forever()
