"""Redis with Sentinel. A write counts as acknowledged when a replica has it too."""

from contextlib import contextmanager

from redis import Redis
from redis.sentinel import Sentinel

MEMBERS = [1, 2, 3]
OPTIONS = {'socket_connect_timeout': 1, 'socket_timeout': 5, 'decode_responses': True, 'retry': None}
sentinels = Sentinel([(f'sentinel{member}', 26379) for member in MEMBERS], sentinel_kwargs=OPTIONS)


def master():
    return Redis(*sentinels.discover_master('main'), single_connection_client=True, **OPTIONS)


def prepare():
    check_whole()


@contextmanager
def writer():
    with master() as server:

        def write(number):
            server.sadd('numbers', number)
            assert server.wait(1, 4000) > 0, 'no replica has the write'

        name = server.config_get('syslog-ident')['syslog-ident']
        yield int(name.removeprefix('redis')), write


def stored():
    with master() as server:
        return map(int, server.smembers('numbers'))


def check_whole():
    states = {}
    for member in MEMBERS:
        with Redis(f'redis{member}', **OPTIONS) as server:
            states[member] = server.info()
    roles = [state.get('master_link_status', 'master') for state in states.values()]
    assert sorted(roles) == ['master', 'up', 'up'], f'the links of the servers are {roles}'
    leader = states.pop(MEMBERS[roles.index('master')])
    assert leader['connected_slaves'] == 2, 'a replica follows another replica'
    for sentinel in sentinels.sentinels:
        known = sentinel.sentinel_master('main')
        assert (known['runid'], known['flags']) == (leader['run_id'], 'master'), known
        # A server that a sentinel knows under two addresses can become a replica of itself.
        replicas = [replica for replica in sentinel.sentinel_slaves('main') if replica['flags'] == 'slave']
        found = sorted((replica['runid'], replica['master-link-status']) for replica in replicas)
        wanted = sorted((state['run_id'], 'ok') for state in states.values())
        assert found == wanted, f'a sentinel knows the replicas {[replica["name"] for replica in replicas]}'
        peers = [peer['flags'] for peer in sentinel.sentinel_sentinels('main')]
        assert peers == ['sentinel'] * 2, f'the peers of a sentinel are {peers}'
