"""Alertmanager. A write is a silence, and counts as acknowledged when its member has saved it."""

import json
import re
import socket
import time
from contextlib import contextmanager
from typing import Any, Callable, Iterator
from urllib.request import Request, urlopen

from members import MEMBERS, first_reachable

GOSSIP_SECONDS = 1
POLL_SECONDS = 0.05


def fetch(member: int, path: str, body: bytes | None = None) -> str:
    url = f'http://alertmanager{member}:9093/{path}'
    with urlopen(Request(url, body, {'Content-Type': 'application/json'}), timeout=2) as answer:
        return answer.read().decode()


def api(member: int, path: str) -> Any:
    return json.loads(fetch(member, f'api/v2/{path}'))


def begun_snapshots(member: int) -> int:
    pattern = r'^alertmanager_silences_maintenance_total (\d+)$'
    return int(re.findall(pattern, fetch(member, 'metrics'), re.MULTILINE)[0])


def prepare() -> None:
    check_whole()


@contextmanager
def writer() -> Iterator[tuple[int, Callable[[int], None]]]:
    member, _ = first_reachable(lambda member: fetch(member, '-/ready'))

    def write(number: int) -> None:
        silence = {
            'matchers': [{'name': 'number', 'value': str(number), 'isRegex': False}],
            'startsAt': '2000-01-01T00:00:00Z',
            'endsAt': '2100-01-01T00:00:00Z',
            'createdBy': 'trial',
            'comment': str(number),
        }
        fetch(member, 'api/v2/silences', json.dumps(silence).encode())
        # The next snapshot has the silence, and is complete when the one after it begins.
        wanted = begun_snapshots(member) + 2
        while (begun := begun_snapshots(member)) < wanted:
            assert begun >= wanted - 2, f'alertmanager{member} has restarted'
            time.sleep(POLL_SECONDS)

    yield member, write


def numbers_of(member: int) -> set[int]:
    return {int(silence['comment']) for silence in api(member, 'silences')}


def stored() -> set[int]:
    """Returns the numbers that any member has, and checks that gossip brings them to all."""
    numbers = set().union(*map(numbers_of, MEMBERS))
    time.sleep(GOSSIP_SECONDS)
    for member in MEMBERS:
        assert numbers <= numbers_of(member), f'alertmanager{member} lacks silences of its peers'
    return numbers


def check_whole() -> None:
    """Each member knows all three, under the addresses that their names have."""
    wanted = sorted(f'{socket.gethostbyname(f"alertmanager{member}")}:9094' for member in MEMBERS)
    for member in MEMBERS:
        cluster = api(member, 'status')['cluster']
        peers = sorted(peer['address'] for peer in cluster['peers'])
        assert peers == wanted, f'alertmanager{member} has the peers {peers} instead of {wanted}'
        assert cluster['status'] == 'ready', f'alertmanager{member} is {cluster["status"]}'
