"""MariaDB with Galera."""

from contextlib import contextmanager

import pymysql

from members import MEMBERS, first_reachable

LOGIN = {'user': 'trial', 'password': 'trial', 'database': 'trial'}


def connect(member):
    return pymysql.connect(host=f'galera{member}', autocommit=True, connect_timeout=2, read_timeout=15, **LOGIN)


def query(member, statement):
    with connect(member) as connection:
        cursor = connection.cursor()
        cursor.execute(statement)
        return cursor.fetchall()


def prepare():
    check_whole()
    query(1, 'CREATE TABLE IF NOT EXISTS numbers (number bigint PRIMARY KEY)')


@contextmanager
def writer():
    member, connection = first_reachable(connect)
    with connection:
        yield member, lambda number: connection.cursor().execute('INSERT INTO numbers VALUES (%s)', [number])


def stored():
    """Returns the numbers that every node has."""
    copies = [{number for (number,) in query(member, 'SELECT number FROM numbers')} for member in MEMBERS]
    return set.intersection(*copies)


def check_whole():
    for member in MEMBERS:
        status = dict(query(member, "SHOW STATUS LIKE 'wsrep_%'"))
        found = [status[f'wsrep_{name}'] for name in ['cluster_size', 'cluster_status', 'local_state_comment']]
        assert found == ['3', 'Primary', 'Synced'], f'galera{member} has {found}'
