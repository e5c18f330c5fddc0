"""PostgreSQL with Patroni. On Skein, the client knows the database only as `primary`."""

import json
import os
import socket
from contextlib import closing, contextmanager
from urllib.request import urlopen

import psycopg2

MEMBERS = ['patroni1', 'patroni2', 'patroni3']
HAS_PRIMARY = os.environ['DRIVER'] == 'skein'
TARGET = 'host=primary' if HAS_PRIMARY else f'host={",".join(MEMBERS)} target_session_attrs=primary'
TIMEOUTS = 'connect_timeout=3 keepalives_idle=2 keepalives_interval=1 tcp_user_timeout=5000'
held = None


@contextmanager
def session():
    password = os.environ['PATRONI_SUPERUSER_PASSWORD']
    with closing(psycopg2.connect(f'{TARGET} {TIMEOUTS}', user='postgres', password=password)) as connection:
        connection.autocommit = True
        yield connection.cursor()


def prepare():
    check_whole()
    with session() as cursor:
        cursor.execute('CREATE TABLE IF NOT EXISTS numbers (number bigint)')


@contextmanager
def writer():
    with session() as cursor:
        cursor.execute('SELECT inet_server_addr()')
        name = get(cursor.fetchone()[0], 'patroni')['patroni']['name']
        yield MEMBERS.index(name) + 1, lambda number: cursor.execute('INSERT INTO numbers VALUES (%s)', [number])


def stored():
    with session() as cursor:
        cursor.execute('SELECT number FROM numbers')
        return [number for (number,) in cursor]


def get(host, path):
    with urlopen(f'http://{host}:8008/{path}', timeout=5) as reply:
        return json.load(reply)


def check_whole():
    """Asks each member under its own name, which the check of `primary` must not close."""
    states = [get(member, 'patroni') for member in MEMBERS]
    assert [state['patroni']['name'] for state in states] == MEMBERS, states
    leaders = [state for state in states if state['role'] == 'primary']
    replicas = [state for state in states if state.get('quorum_standby')]
    assert (len(leaders), len(replicas)) == (1, 2), states
    assert [replica['state'] for replica in leaders[0]['replication']] == ['streaming'] * 2, states
    if HAS_PRIMARY:
        reached = {get('primary', 'patroni')['patroni']['name'] for _ in range(10)}
        assert reached == {leaders[0]['patroni']['name']}, f'primary leads to {reached}'


def hold(leader):
    """Opens a connection to the leader's Patroni. Unlike PostgreSQL, it outlives a demotion."""
    global held
    held = socket.create_connection(('primary' if HAS_PRIMARY else leader, 8008), timeout=5)
    held.sendall(b'GET /patroni HTTP/1.0\r\n')


def finish_held():
    with held:
        try:
            held.sendall(b'\r\n')
            return 'open' if held.recv(4096) else 'closed'
        except ConnectionResetError:
            return 'reset'
        except TimeoutError:
            return 'silent'


QUESTIONS = {'hold': hold, 'held': finish_held}
