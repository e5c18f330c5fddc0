// Channels to a real etcd whose answers a test changes, for what other releases do and for races that are too rare to wait for.

import { EtcdRequests, grpcChannels, type Channel, type EtcdStore } from '@skein/store-etcd';

/** `method`: the last part of its path. `send`: asks the member. */
export type Alteration = (method: string, send: () => Promise<unknown>) => Promise<unknown>;

export function altered(alter: Alteration): (address: string) => Channel {
  return (address) => {
    const channel = grpcChannels(undefined)(address);
    return {
      call: (method, ...rest) =>
        alter(method.path.split('/').at(-1) ?? '', () => channel.call(method, ...rest)) as never,
      stream: (...given) => channel.stream(...given),
      close: () => channel.close(),
    };
  };
}

export function refusal(code: number, text: string): Error {
  return Object.assign(new Error(text), { code, details: `etcdserver: ${text}` });
}

/** What the gateway asks in place of managers. */
export function requestsTo(store: EtcdStore): EtcdRequests {
  return new EtcdRequests(store, { connected: true, request: () => Promise.reject(new Error()) });
}
