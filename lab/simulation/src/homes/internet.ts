// Servers, and homes behind the routers that people have. It decides where a datagram arrives, and
// from which address it seems to come. No router takes a datagram that answers none of its own.

import { tunnelEndpoint } from '@skein/share';
import type { Random } from '../random';

/** Two homes of the kind `carrier` have one public address. */
export const routerKinds = ['kept-ports', 'random-ports', 'carrier', 'no-udp', 'ipv6'] as const;

export interface Lan {
  readonly kind: (typeof routerKinds)[number] | 'server';
  /** Of its router, if that translates addresses. */
  outside?: string | undefined;
}

export interface Machine {
  readonly lan: Lan;
  readonly addresses: readonly string[];
  isOn: boolean;
}

export interface Arrival<Receiver> {
  readonly machine: Receiver;
  readonly from: string;
}

const isIpv6 = (address: string): boolean => address.includes(':');
const addressOf = (endpoint: string): string => endpoint.replace(/^\[|\]?:\d+$/g, '');

export class Internet<Member extends Machine> {
  readonly machines: Member[] = [];
  /** By the endpoints at both ends, as the internet sees them. */
  private flows = new Map<string, Member>();
  /** The outer endpoint of each machine's flows, by the far endpoint. */
  private readonly mappings = new Map<Member, Map<string, string>>();

  /** All machines send from this port, and listen only there. */
  constructor(
    private readonly port: number,
    private readonly random: Random,
  ) {}

  /** The router forgets all flows. */
  renumber(lan: Lan, outside: string): void {
    lan.outside = outside;
    this.flows = new Map([...this.flows].filter(([, machine]) => machine.lan !== lan));
    for (const machine of this.machines) if (machine.lan === lan) this.mappings.delete(machine);
  }

  /** With `isTrial`, no router remembers the datagram. */
  send(sender: Member, to: string, isTrial = false): Arrival<Member> | undefined {
    const address = addressOf(to);
    const source = sender.addresses.find((own) => isIpv6(own) === isIpv6(address));
    if (source === undefined || !sender.isOn) return undefined;
    const own = tunnelEndpoint(source, this.port);
    const listener = (isThere: (machine: Member) => boolean): Member | undefined =>
      this.machines.find(
        (machine) => machine.isOn && machine.addresses.includes(address) && isThere(machine),
      );
    const neighbor = listener(({ lan }) => lan === sender.lan);
    if (neighbor !== undefined) return { machine: neighbor, from: own };
    if (sender.lan.kind === 'no-udp' || address === sender.lan.outside) return undefined;
    const from = sender.lan.kind === 'server' ? own : this.leave(sender, own, to, isTrial);
    const machine = listener(({ lan }) => lan.kind === 'server') ?? this.flows.get(`${to} ${from}`);
    return machine?.isOn && machine.lan.kind !== 'no-udp' ? { machine, from } : undefined;
  }

  /** Returns the endpoint from which the router sends. */
  private leave(sender: Member, own: string, to: string, isTrial: boolean): string {
    const { outside, kind } = sender.lan;
    const known = this.mappings.getOrInsert(sender, new Map());
    const kept = outside === undefined ? own : tunnelEndpoint(outside, this.port);
    const mayKeep = kind !== 'random-ports' && !this.flows.has(`${kept} ${to}`);
    const from =
      known.get(to) ?? (mayKeep ? kept : `${outside}:${1_024 + this.random.int(50_000)}`);
    if (isTrial) return from;
    known.set(to, from);
    this.flows.set(`${from} ${to}`, sender);
    return from;
  }
}
