// The state of the plugin: the network of each of the engine's network objects, and the endpoints that are attached for the engine. The
// engine sends some of it only once, so it is saved. `EngineLink` corrects differences from the engine's own state.

import { withoutPrefix } from '@skein/ip';
import type { Sandbox } from '@skein/resolver';
import { sharedPortSchema } from '@skein/share';
import * as z from 'zod';
import type { NetworkObject } from './object-body';

/** The network that a network object of the engine represents. */
export const bindingSchema = z.object({
  network: z.string(),
  /** Another driver chooses its addresses. Each is attached at the registry when an endpoint is created with it. */
  claims: z.boolean(),
  /** The object was created with `--internal`, whatever its network allows. */
  isInternal: z.literal(true).optional(),
  /** Of a late-bound object: the ids of its pools that containers have used. */
  pools: z.array(z.string()).optional(),
  /** Identifies the engine's data root in which the object was last seen. */
  dataRoot: z.string().optional(),
});
export type Binding = z.output<typeof bindingSchema>;

/** What is left to do after a placeholder has been removed. */
export const replacementSchema = z.object({
  /** Of the object. */
  name: z.string(),
  network: z.string(),
  /** The new object, until the engine has it. */
  create: z.custom<NetworkObject>((value) => typeof value === 'object').optional(),
  /** The engine's id of the new object, set when the engine begins to create it. */
  createdId: z.string().optional(),
  /** The containers to connect to it, with their settings. */
  containers: z.record(z.string(), z.custom<object>()),
});
export type Replacement = z.output<typeof replacementSchema>;

/** An endpoint that is attached for the engine, or whose attach is in progress. */
export const holdSchema = z.object({
  /** Id of the endpoint at the registry, chosen by the plugin. */
  id: z.string(),
  network: z.string(),
  mac: z.string(),
  /** With prefix length; empty until the registry has answered. */
  addresses: z.array(z.string()),
  /** The engine's id of the endpoint, set when the engine has created it. */
  engineId: z.string().optional(),
  /** The address is from another driver and is released there, so the endpoint is detached when the engine deletes it. */
  isClaimed: z.boolean().default(false),
  /** The engine has released the address before it deleted the endpoint. */
  isReleased: z.boolean().default(false),
  /** The host's kernel had the interface when the registry answered. */
  isPlugged: z.boolean().default(false),
  /** Set while the endpoint is joined. */
  sandbox: z.string().optional(),
  /** Number of the endpoint's route to the resolver, unique in the sandbox. */
  resolverRoute: z.int().optional(),
  /** For the container's resolver: Docker's name of the network, and the container's links. */
  localNames: z
    .object({
      network: z.string().optional(),
      links: z.array(z.object({ alias: z.string(), target: z.string() })),
    })
    .optional(),
  /** It was joined through an object with `--internal`. */
  isInternal: z.literal(true).optional(),
  /** The reply to its join has told the engine that it needs no bridge of Docker. */
  needsNoBridge: z.literal(true).optional(),
  /** The container's default route belongs to its project's own network, which is another. */
  yieldsRoute: z.literal(true).optional(),
  /** What Docker chooses a gateway by: the network's `gw_priority`, and Docker's name of it. */
  gatewayRank: z.object({ priority: z.int(), network: z.string() }).optional(),
  /** The container's settings that concern its outbound traffic. `Sandbox` describes them. */
  settings: z
    .object({
      dns: z.array(z.string()),
      hasOtherNetworks: z.boolean(),
      otherSubnets: z.array(z.string()).optional(),
      ownNames: z.record(z.string(), z.string()).optional(),
    })
    .optional(),
  /** The container's ports of `-p`. */
  mappedPorts: z.array(sharedPortSchema.required({ address: true })).optional(),
  /** Set during the attach: the endpoint that this one replaces. */
  instead: z.string().optional(),
});
export type Hold = z.output<typeof holdSchema>;

export interface JoinedSandbox extends Sandbox {
  readonly endpoints: readonly (Sandbox['endpoints'][number] &
    Pick<Hold, 'needsNoBridge' | 'gatewayRank' | 'yieldsRoute' | 'mappedPorts'>)[];
}

export class PluginState {
  /** By the engine's id of the network. */
  readonly bindings = new Map<string, Binding>();
  /** The engine's ids of the objects that the agent has not replaced yet. */
  readonly placeholders = new Set<string>();
  /** By the engine's id of the placeholder. */
  readonly replacements = new Map<string, Replacement>();
  /** By the endpoint's id at the registry. */
  readonly holds = new Map<string, Hold>();
  bootId: string | undefined;
  /** `NETWORK ADDRESS` of detached endpoints, until the engine has released the address too. */
  readonly #dueReleases = new Set<string>();
  /** The sandbox without and with each hold, as last derived. Each call of the engine asks for all. */
  readonly #joined = new WeakMap<
    Hold,
    { before: JoinedSandbox | undefined; after: JoinedSandbox }
  >();

  /** The engine's release names only an address, and another container may have that by then. */
  expectReleases({ network, addresses }: Hold): void {
    for (const text of addresses) this.#dueReleases.add(`${network} ${withoutPrefix(text)}`);
  }

  /** Returns whether the release was expected for an endpoint that is already detached. */
  takeRelease(network: string, address: string): boolean {
    return this.#dueReleases.delete(`${network} ${address}`);
  }

  /**
   * A boot ends all endpoints. The engine's calls do not say so for those that it has forgotten.
   */
  enterBoot(bootId: string): void {
    if (this.bootId !== undefined && this.bootId !== bootId) this.holds.clear();
    this.bootId = bootId;
  }

  put(hold: Hold): void {
    this.holds.set(hold.id, hold);
  }

  /** Has no effect if the endpoint is gone. */
  change(id: string, fields: Partial<Hold>): void {
    const hold = this.holds.get(id);
    if (hold !== undefined) this.put({ ...hold, ...fields });
  }

  /** The id of the network that a pool of a late-bound object stands for. */
  networkOfPool(poolId: string): string | undefined {
    return [...this.bindings.values()].find(({ pools }) => pools?.includes(poolId))?.network;
  }

  byEngineId(engineId: string): Hold | undefined {
    return [...this.holds.values()].find((hold) => hold.engineId === engineId);
  }

  byMac(network: string, mac: string): Hold | undefined {
    return this.holds.values().find((hold) => hold.network === network && hold.mac === mac);
  }

  /** `address` without prefix length. */
  byAddress(network: string, address: string): Hold | undefined {
    const holds = (hold: Hold) => hold.addresses.some((text) => withoutPrefix(text) === address);
    return this.holds.values().find((hold) => hold.network === network && holds(hold));
  }

  inSandbox(sandbox: string): Hold[] {
    return [...this.holds.values()].filter((hold) => hold.sandbox === sandbox);
  }

  /** The sandboxes with a joined endpoint. One that has not changed is the same object as before. */
  sandboxes(): JoinedSandbox[] {
    const found = new Map<string, JoinedSandbox>();
    for (const hold of this.holds.values()) {
      const { sandbox: key = '', engineId } = hold;
      if (key === '' || engineId === undefined) continue;
      const before = found.get(key);
      let joined = this.#joined.get(hold);
      if (joined === undefined || joined.before !== before) {
        joined = { before, after: withHold(before ?? { key, endpoints: [] }, hold, engineId) };
        this.#joined.set(hold, joined);
      }
      found.set(key, joined.after);
    }
    return [...found.values()];
  }
}

function withHold(sandbox: JoinedSandbox, hold: Hold, engineId: string): JoinedSandbox {
  const { key, endpoints, settings = hold.settings } = sandbox;
  const { id, network: networkId, localNames, isInternal } = hold;
  const { needsNoBridge, gatewayRank, yieldsRoute, mappedPorts } = hold;
  const ofResolver = { id, engineId, networkId, localNames, isInternal };
  const endpoint = { ...ofResolver, needsNoBridge, gatewayRank, mappedPorts, yieldsRoute };
  return { key, endpoints: [...endpoints, endpoint], settings };
}
