"""RabbitMQ with a quorum queue and publisher confirms."""

from contextlib import contextmanager
from pathlib import Path

import pika

from members import MEMBERS, first_reachable

# A message leaves the queue when it is read, so the client keeps its number.
received = Path('/received')


def connect(member):
    return pika.BlockingConnection(pika.ConnectionParameters(f'rabbit{member}', socket_timeout=2, heartbeat=5))


def prepare():
    # A quorum queue gets a copy on each node that is in the cluster when the queue is declared.
    check_whole()
    with connect(1) as connection:
        connection.channel().queue_declare('numbers', durable=True, arguments={'x-queue-type': 'quorum'})


@contextmanager
def writer():
    member, connection = first_reachable(connect)
    with connection:
        channel = connection.channel()
        channel.confirm_delivery()
        yield member, lambda number: channel.basic_publish('', 'numbers', str(number), mandatory=True)


def stored():
    with first_reachable(connect)[1] as connection, received.open('ab') as file:
        channel = connection.channel()
        while (message := channel.basic_get('numbers'))[0]:
            file.write(message[2] + b'\n')
            channel.basic_ack(message[0].delivery_tag)
    return map(int, received.read_text().split())


def check_whole():
    """Each node delivers a message to a new queue on the first one."""
    with connect(1) as first:
        queue = first.channel().queue_declare('', exclusive=True).method.queue
        for member in MEMBERS:
            with connect(member) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                channel.basic_publish('', queue, '', mandatory=True)
