// A flow names the backend that got a connection. A rule must name the service that the client has
// called, or it breaks when another backend takes over. Pure.

import { append } from '@skein/basics';
import type { Flow, PublishedPort } from '@skein/share';
import { FlowJudge, type JudgedEndpoint } from './flow-judge';

export interface Calls {
  /** The flows that hosts have counted by service address. */
  readonly called: readonly Flow[];
  /** Clients outside the network can have called only these. */
  readonly published: readonly {
    readonly name: string;
    readonly ports: readonly PublishedPort[];
  }[];
}

/** Returns the flows, each with the called service as its destination if it went through one. */
export function toCalledServices(
  flows: readonly Flow[],
  { called, published }: Calls,
  endpoints: readonly JudgedEndpoint[],
): Flow[] {
  const judge = new FlowJudge([], endpoints);
  const services = new Map<string, string[]>();
  for (const flow of called) append(services, callKey(flow), flow.to.name);
  const publishedFor = (flow: Flow): string[] =>
    published.flatMap(({ name, ports }) =>
      ports.filter((port) => leadsTo(port, flow)).map(({ ofService }) => ofService ?? name),
    );
  return flows.flatMap((flow) => {
    const { from, to } = flow;
    const names = from.kind === 'outside' ? publishedFor(flow) : services.get(callKey(flow));
    const fitting = [...new Set(names)].filter((name) => judge.isBackend(to, name));
    if (fitting.length === 0) return flow;
    return fitting.map((name): Flow =>
      name === (to.service ?? to.name) ? flow : { ...flow, to: { kind: 'service', name } },
    );
  });
}

function callKey({ from, protocol, port }: Flow): string {
  return `${from.service ?? from.name} ${from.project} ${protocol} ${port}`;
}

function leadsTo({ protocol, targetPort, count = 1 }: PublishedPort, flow: Flow): boolean {
  const offset = (flow.port ?? 0) - targetPort;
  return protocol === flow.protocol && offset >= 0 && offset < count;
}
