// Answers the calls of CNI runtimes, and detaches the containers that have ended without a call.

import type { Part, TimeLimit } from '@skein/agent';
import { asksForRetry, SkeinError } from '@skein/contracts';
import { Deadline } from '@skein/messaging';
import { interfacesOf } from '@skein/netlink';
import { LeftoverSearch } from '../containers/leftovers/leftover-search';
import type { Answered, FolderCall } from './call-folder';
import { addressesIn, CniError, cniCodes, readCall, resultOf, type CniCall } from './cni-call';
import { CniLeftovers } from './cni-leftovers';
import { demandReady } from './cni-status';
import {
  ContainerInterfaces,
  type AttachedInterface,
  type ContainerInterfacesOptions,
  type InterfaceSpec,
} from './container-interfaces';
import { interfaceFault } from './sandbox-checks';

/** Below the time that the plugin's script waits for STATUS and `create`. */
export const lookupMs = 8_000;
const searchEveryMs = 2_000;
const unanswered = 'unavailable: The runtime has not waited for the answer of the agent';

export class CniPlugin implements Part {
  readonly #interfaces: ContainerInterfaces;
  readonly #leftovers: LeftoverSearch;

  constructor(private readonly options: ContainerInterfacesOptions) {
    const { endpoints, time, logger } = options;
    this.#interfaces = new ContainerInterfaces(options);
    const attempt = (search: () => Promise<void>): Promise<void> =>
      search().catch((thrown: unknown) =>
        logger.failed('clean up after containers', { fault: String(thrown) }),
      );
    const leftovers = new CniLeftovers({ endpoints, logger });
    this.#leftovers = new LeftoverSearch({ find: () => leftovers.find(), attempt, time });
  }

  start(): void {
    this.#leftovers.rounds.every(searchEveryMs);
  }

  stop(): void {
    void this.#leftovers.rounds.stop();
  }

  async answer(asked: FolderCall): Promise<Answered> {
    let version = '1.0.0';
    try {
      const call = readCall(asked.text);
      ({ version } = call);
      if (call.command === 'ADD') return await this.attach(call, asked, resultOf);
      await this.#execute(call, asked);
      return { exitCode: 0 };
    } catch (thrown) {
      const { code, message, details } = cniErrorOf(thrown);
      const facts = { call: asked.id, fault: message };
      this.options.logger.warn(facts, 'refused a call of a container runtime');
      return { exitCode: 1, body: { cniVersion: version, code, msg: message, details } };
    }
  }

  /** `prepare` runs first, when the host knows its containers. `describe` makes the answer. */
  async attach<Spec extends InterfaceSpec>(
    spec: Spec,
    { id, isAwaited, isRepeated }: FolderCall,
    describe: (spec: Spec, attached: AttachedInterface) => object,
    prepare?: () => Promise<void>,
  ): Promise<Answered> {
    const { endpoints, podman } = this.options;
    const startLater = (): void => podman?.refused(spec.containerId, unanswered);
    try {
      if (isAwaited()) await endpoints.cluster.demandConnected();
      if (isAwaited()) await prepare?.();
      if (isRepeated && isAwaited()) await this.#interfaces.demandRepeatable(spec);
      const attached = await this.#interfaces.attach(spec, id, isAwaited);
      if (attached === undefined) {
        startLater();
        return { exitCode: 0 };
      }
      await podman?.attached(spec);
      // A runtime that has given up may not detach the container.
      const onUnread = () => this.#interfaces.detach(spec, id).then(startLater);
      return { exitCode: 0, body: describe(spec, attached), onUnread };
    } catch (thrown) {
      const { code, message } = SkeinError.from(thrown);
      podman?.refused(spec.containerId, `${code}: ${message}`);
      throw thrown;
    }
  }

  detach(spec: InterfaceSpec): Promise<void> {
    return this.#interfaces.detach(spec);
  }

  async #execute(call: CniCall, { isRunning }: FolderCall): Promise<void> {
    switch (call.command) {
      case 'ADD':
        return;
      case 'DEL':
        return this.#interfaces.detach(call);
      case 'CHECK':
        return this.#check(call);
      case 'GC': {
        const { configName, valid } = call;
        if (valid === undefined) return;
        const kept = valid.map(({ containerID: containerId, ifname }) => ({
          configName,
          containerId,
          ifname,
        }));
        return this.#interfaces.keepOnly(configName, kept, isRunning);
      }
      case 'STATUS':
        return demandReady(call, this.options.endpoints.cluster, this.#lookupLimit());
    }
  }

  async #check(call: CniCall): Promise<void> {
    const [endpoint] = await this.#interfaces.endpointsOf(call);
    if (endpoint === undefined) {
      throw new CniError(cniCodes.refused, `${call.ifname} is not attached to ${call.network}`);
    }
    const expected = { ...endpoint, addresses: [...addressesIn(call), ...endpoint.addresses] };
    const fault = interfaceFault(call, expected, await interfacesOf(call.netns));
    if (fault !== null) throw new CniError(cniCodes.refused, fault);
  }

  #lookupLimit(): TimeLimit {
    return Deadline.after(lookupMs, () => this.options.time.monotonicMs());
  }
}

function cniErrorOf(thrown: unknown): CniError {
  if (thrown instanceof CniError) return thrown;
  const { code, message } = SkeinError.from(thrown);
  return new CniError(asksForRetry({ code }) ? cniCodes.tryAgain : cniCodes.refused, message, code);
}
