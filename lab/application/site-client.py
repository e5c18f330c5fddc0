"""The program in the containers of the step `domains`. Its first argument names a function here."""

import socket
import struct
import sys
import threading
from http.server import HTTPServer, SimpleHTTPRequestHandler


def fetch(host: str) -> bool:
    try:
        with socket.create_connection((host, 8081), 3) as stream:
            stream.sendall(b"GET / HTTP/1.0\r\n\r\n")
            return b"served" in stream.makefile("rb").read()
    except OSError:
        return False


def reached(*hosts: str) -> None:
    """Prints the hosts that serve their page."""
    print(*filter(fetch, hosts))


def failures(host: str, count: str) -> None:
    """Looks the name up and connects, again and again. Prints how often that has failed."""
    print(sum(not fetch(host) for _ in range(int(count))))


def around(host: str) -> None:
    """Prints the interfaces by which a socket that is bound to them gets to the host."""
    for _, name in socket.if_nameindex()[1:]:
        with socket.socket() as stream:
            stream.settimeout(2)
            stream.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, name.encode())
            if stream.connect_ex((host, 8081)) == 0:
                print(name)


def answer(query: bytes, address: str) -> bytes:
    question = query[12 : query.index(0, 12) + 5]
    record = struct.pack("!HHHIH", 0xC00C, 1, 1, 60, 4) + socket.inet_aton(address)
    return query[:2] + struct.pack("!5H", 0x8180, 1, 1, 0, 0) + question + record


def serve(address: str) -> None:
    """Serves HTTP, and answers each DNS query with this address. Both listen on all addresses."""
    names = socket.socket(type=socket.SOCK_DGRAM)
    names.bind(("", 53))
    threading.Thread(target=HTTPServer(("", 80), SimpleHTTPRequestHandler).serve_forever).start()
    while True:
        query, client = names.recvfrom(512)
        names.sendto(answer(query, address), client)


globals()[sys.argv[1]](*sys.argv[2:])
