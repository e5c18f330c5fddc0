// For tests of pushes: an agent without files, managers and other hosts, whose reconciler is given.

import type { Time } from '@skein/basics';
import { silentLogger } from '@skein/messaging';
import { Agent, loadHostState, Mailbox, type Reconciler } from '../src';

const nothing = (): undefined => undefined;
const unused = {} as never;

/** The host is `h1`. It takes pushes once `pushes.open` is called. */
export function bareAgent(time: Time, reconcileMs: number, given: Partial<Reconciler>): Agent {
  const tunnel = { keys: [], encrypted: [], plan: undefined, makeKey: unused };
  const state = loadHostState({
    bootId: 'b1',
    settings: { self: 'h1', vtep: '192.0.2.1', vxlanPort: 4_789, netnsPrefix: 'sk-' },
    tunnelPort: 51_830,
    mailbox: new Mailbox(),
    messenger: { connected: false, request: unused },
    kernel: unused,
    underlay: { tunnelMtu: 1_440 },
    files: { tunnel: { ...tunnel, saveKeys: nothing, saveEncrypted: nothing, savePlan: nothing } },
    hasSandbox: () => true,
    time,
    logger: silentLogger,
  });
  const agent = new Agent(state, {
    reconcileMs,
    waitsForManager: false,
    parts: [],
    watch: unused,
    names: unused,
    peers: unused,
    sealing: unused,
  });
  Object.assign(agent.reconciler, given);
  return agent;
}
