// The transport over a real NATS connection, with the system clock.

import { nuid, type NatsConnection } from '@nats-io/transport-node';
import { systemTime } from '@skein/machine';
import type { Transport } from './transport';
import { maxBodyBytes } from './wire';

export function natsTransport(connection: NatsConnection, isConnected: () => boolean): Transport {
  return {
    time: systemTime,
    random: Math.random,
    newId: () => nuid.next(),
    get maxPayloadBytes() {
      return connection.info?.max_payload ?? maxBodyBytes;
    },
    isConnected,
    isClosed: () => connection.isClosed(),
    publish: (subject, data) => connection.publish(subject, data),
    request: (subject, data, options) => connection.request(subject, data, options),
    subscribe: (subject, options) => connection.subscribe(subject, options),
  };
}
