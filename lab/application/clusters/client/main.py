"""main.py MODULE: writes numbers to a clustered system, and answers the trial's questions.

The module has these functions, which raise an exception if they fail:
  prepare()      creates the table or queue
  writer()       a context that gives a member's number, and a function that writes to that member
  stored()       returns the numbers that the system has
  check_whole()  checks that all three members work together
It may add questions of its own in QUESTIONS.
"""

import importlib
import json
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

WRITE_INTERVAL_SECONDS = 0.2
RETRY_INTERVAL_SECONDS = 1
ANSWER_WITHIN_SECONDS = 10

system = importlib.import_module(sys.argv[1])
# The journal outlives a power cut. A write's number is the time at which it began.
journal = Path('/journal')
journal.touch()
writes = [json.loads(line) for line in journal.read_text().splitlines()]


def now_ms():
    return time.monotonic_ns() // 1_000_000


def record(**write):
    write['endedAtMs'] = now_ms()
    with journal.open('a') as file:
        file.write(json.dumps(write) + '\n')
    writes.append(write)


def write_forever():
    while True:
        try:
            if not writes:
                system.prepare()
            with system.writer() as (member, write):
                while True:
                    number = now_ms()
                    write(number)
                    record(number=number, member=member)
                    time.sleep(WRITE_INTERVAL_SECONDS)
        except Exception as error:
            print(repr(error), flush=True)
            if writes:
                record(error=repr(error))
            time.sleep(WRITE_INTERVAL_SECONDS if writes else RETRY_INTERVAL_SECONDS)


def leader():
    """Returns the member that acknowledges a write which begins after this call."""
    asked_at = now_ms()
    time.sleep(3 * WRITE_INTERVAL_SECONDS)
    assert writes and writes[-1].get('number', 0) > asked_at, f'no new write after {writes[-1:]}'
    return writes[-1]['member']


def history():
    """Returns all writes so far, and the numbers that the system has after them."""
    return {'writes': list(writes), 'stored': list(system.stored())}


QUESTIONS = {'leader': leader, 'whole': system.check_whole, 'history': history}
QUESTIONS.update(getattr(system, 'QUESTIONS', {}))


def answer(question, *arguments):
    """Tries again for a while, which costs less than a new request from the trial."""
    end_at = time.monotonic() + ANSWER_WITHIN_SECONDS
    while True:
        try:
            return 200, json.dumps(QUESTIONS[question](*arguments))
        except Exception as error:
            if time.monotonic() > end_at:
                return 503, repr(error)
            time.sleep(RETRY_INTERVAL_SECONDS)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        status, body = answer(*self.path.split('/')[1:])
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(body.encode())


threading.Thread(target=write_forever, daemon=True).start()
ThreadingHTTPServer(('127.0.0.1', 8000), Handler).serve_forever()
