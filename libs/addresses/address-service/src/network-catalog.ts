// The networks in the store: finds them by name or id, creates and deletes them, and adds subnets. Each change is one transaction that
// compares everything it was based on. If something has changed meanwhile, the change is planned again.

import { Mutex, type Time } from '@skein/basics';
import {
  demandRevision,
  demandWithin,
  fromStoredNetwork,
  keys,
  networkNameIn,
  SkeinError,
  storedNetwork,
  type HostRecord,
  type NetworkRecord,
  type ParsedRequestOf,
  type ReplyOf,
  type SubnetTable,
  type addSubnetContract,
  type changeNetworkContract,
  type createNetworkContract,
  type deleteNetworkContract,
  type excludeContract,
  type includeContract,
  type listExclusionsContract,
  type networkDefaultsContract,
  type poolSettingsContract,
} from '@skein/contracts';
import { cidrText, isCatchAll, parseCidr, type Cidr } from '@skein/ip';
import {
  planExclusion,
  planInclusion,
  planNetwork,
  planNetworkDeletion,
  planSubnetAddition,
  type HostRoute,
  type NetworkDirectory,
  type Outcome,
  type Plan,
  type SubnetPools,
  type Transaction,
  type Versioned,
} from '@skein/ipam';
import { causeOf, type RequestContext } from '@skein/messaging';
import { demandOutsideReserved, needsReservedRange, withOptions } from '@skein/share';
import { replyOrThrow } from '@skein/store';
import {
  commitAuthored,
  parseValue,
  readAll,
  type CallOptions,
  type KeyValue,
  type Store,
} from '@skein/store-client';
import { demandOfHosts } from './host-demands';
import {
  demandSmall,
  optionsOfNew,
  planChange,
  planDefaults,
  readDefaults,
} from './network-options';
import { demandRoomForServices } from './network-services';
import { demandUnused } from './network-use';
import { findSharedContainers } from './shared-containers';
import { readKeys } from './read-keys';

/** Attempts to commit a change that conflicts with other changes. */
const maxAttempts = 10;

type Planner<Reply> = (directory: NetworkDirectory) => Outcome<Plan<Reply>>;
type NewNetwork = ParsedRequestOf<typeof createNetworkContract>;

export interface NetworkReply {
  readonly network: NetworkRecord;
  readonly revision: number;
}

export class NetworkCatalog {
  /** Each creation changes the table of all subnets, so concurrent ones would only conflict. */
  readonly #creations = new Mutex();

  constructor(
    private readonly store: Store,
    private readonly pools: SubnetPools,
    private readonly time: Time,
    /** Random hexadecimal digits for the id of a new network. */
    private readonly randomHex: () => string,
  ) {}

  /** Finds a network by name, in any letter case, or by id. Throws `network_not_found`. */
  async find(reference: string, context: RequestContext): Promise<Versioned<NetworkRecord>> {
    const options = callOptions(context);
    if (/^[A-Za-z0-9_-]+$/.test(reference)) {
      const wanted = [keys.networkName(networkNameIn(reference)), keys.network(reference)];
      const [named, direct] = (await readKeys(this.store, wanted, options)).kvs;
      if (direct !== undefined) return networkIn(direct);
      if (named !== undefined) {
        const { networkId } = parseValue<{ networkId: string }>(named);
        const found = await this.store.get(keys.network(networkId), options);
        if (found !== undefined) return networkIn(found);
      }
    }
    const details = { field: 'network', facts: { network: reference } };
    throw new SkeinError('network_not_found', `Network '${reference}' not found`, details);
  }

  create(spec: NewNetwork, context: RequestContext): Promise<NetworkReply> {
    return this.#creations.pass(() => this.#create(spec, context));
  }

  async #create(spec: NewNetwork, context: RequestContext): Promise<NetworkReply> {
    const { name, subnets, vni, families, allowOverlap, mtu, ...rest } = spec;
    demandSmall(spec.labels);
    const overlap = allowOverlap === true ? { allowOverlap } : {};
    const id = `n${this.randomHex()}`;
    const cause = causeOf(context, this.time);
    const { reply: network, revision } = await this.change(context, async (options) => {
      const [taken, { count }, defaults, known] = await Promise.all([
        this.store.get(keys.networkName(name), options),
        this.store.range({ key: keys.networks, prefix: true, countOnly: true }, options),
        readDefaults({ store: this.store, options }),
        this.readDirectory(options),
      ]);
      const hostOptions = optionsOfNew(spec, defaults.record);
      if (taken !== undefined) {
        const { networkId } = parseValue<{ networkId: string }>(taken);
        const facts = { name, networkId };
        const message = `Network name '${name}' is already in use`;
        throw new SkeinError('network_name_taken', message, { field: 'name', facts });
      }
      const message = `The cluster would have ${count + 1} networks`;
      demandWithin('networks', count + 1, { field: 'name', message });
      const plan = await this.decideOn(known, options, (directory) =>
        planNetwork({ id, name, subnets, vni, families, mtu, ...overlap }, directory, {
          pools: this.pools,
          cause,
          complete: (part) => ({
            ...withOptions(rest, hostOptions),
            ...part,
            subnets: part.subnets as NetworkRecord['subnets'],
            ...(hostOptions.encrypted === true && { encryptedSince: { at: cause.at } }),
            created: cause,
          }),
        }),
      );
      if (needsReservedRange(plan.reply)) demandOutsideReserved(plan.reply, 'subnets');
      return plan;
    });
    return { network, revision };
  }

  async update(
    request: ParsedRequestOf<typeof changeNetworkContract>,
    context: RequestContext,
  ): Promise<NetworkReply> {
    const { reply, revision } = await this.change(context, async (options) => {
      const network = await this.find(request.network, context);
      const plan = planChange(network, request);
      const reading = { store: this.store, options };
      const now = this.time.wallMs();
      await demandRoomForServices(network.record, plan.reply, { ...reading, now });
      return demandOfHosts(network.record, plan, reading);
    });
    return { network: reply, revision };
  }

  async defaults(
    request: ParsedRequestOf<typeof networkDefaultsContract>,
    context: RequestContext,
  ) {
    const { reply, revision } = await this.change(context, async (options) =>
      planDefaults(await readDefaults({ store: this.store, options }), request),
    );
    return { ...reply, revision };
  }

  async addSubnet(
    { network: reference, subnet, ifRevisions }: ParsedRequestOf<typeof addSubnetContract>,
    context: RequestContext,
  ): Promise<NetworkReply> {
    const cause = causeOf(context, this.time);
    const { reply, revision } = await this.change(context, async (options) => {
      const network = await this.find(reference, context);
      demandRevision(network.modRevision, ifRevisions);
      const { record } = network;
      const { record: table } = await this.readTable(options);
      const reading = { store: this.store, options };
      const sharedContainers = await findSharedContainers(record, subnet.cidr, table, reading);
      const common = { pools: this.pools, cause, sharedContainers };
      const plan = await this.decide(options, (directory) =>
        planSubnetAddition(subnet, network, { ...common, directory }),
      );
      const ports = { key: keys.ports(record.id, ''), prefix: true, countOnly: true } as const;
      if (needsReservedRange(plan.reply) || (await this.store.range(ports, options)).count > 0)
        demandOutsideReserved(plan.reply, 'subnet.cidr');
      await demandRoomForServices(record, plan.reply, { ...reading, now: cause.at });
      return demandOfHosts(record, plan, { ...reading, field: 'subnet.cidr' });
    });
    return { network: reply, revision };
  }

  async delete(
    { network: reference, force, ifRevisions }: ParsedRequestOf<typeof deleteNetworkContract>,
    context: RequestContext,
  ): Promise<{ revision: number; releasedEndpoints: number }> {
    const options = callOptions(context);
    for (let attempt = 0; attempt < maxAttempts; attempt += 1) {
      const network = await this.find(reference, context);
      demandRevision(network.modRevision, ifRevisions);
      const { revision, releasedEndpoints } = await demandUnused(network.record, {
        store: this.store,
        options,
        time: this.time,
        force,
        remainingMs: context.deadline.remainingMs(),
      });
      const table = await this.readTable(options);
      const plan = planNetworkDeletion(network, { table, revision });
      const reply = await this.commit(plan, options);
      if (reply.succeeded) return { revision: reply.revision, releasedEndpoints };
    }
    throw tooBusy();
  }

  listPools(): Omit<ReplyOf<typeof poolSettingsContract>, 'restMs'> {
    const { pools, excluded } = this.pools;
    return {
      pools: pools.map((pool) => ({ ...pool, cidr: cidrText(pool.cidr) })),
      excluded: excluded.map(cidrText),
    };
  }

  async listExclusions(context: RequestContext): Promise<ReplyOf<typeof listExclusionsContract>> {
    const options = callOptions(context);
    const [{ record }, routes, { revision }] = await Promise.all([
      this.readTable(options),
      this.readRoutes(options),
      this.store.range({ key: keys.subnetTable, keysOnly: true }, options),
    ]);
    const of = (one: Cidr): { cidr: string } => ({ cidr: cidrText(one) });
    const exclusions = [
      ...this.pools.excluded.map((one) => ({ ...of(one), excludedBy: 'configuration' as const })),
      ...(record.excluded ?? []).map((one) => ({ ...one, excludedBy: 'store' as const })),
      ...routes.map((one) => ({ ...of(one.cidr), excludedBy: 'route' as const, host: one.host })),
    ];
    return { exclusions, revision };
  }

  async exclude(
    request: { cidr: string; reason?: string | undefined },
    context: RequestContext,
  ): Promise<ReplyOf<typeof excludeContract>> {
    const cause = causeOf(context, this.time);
    const { reply: exclusion, revision } = await this.change(context, (options) =>
      this.decide(options, (directory) => planExclusion(request, directory, cause)),
    );
    return { exclusion, revision };
  }

  async include(
    { cidr }: { cidr: string },
    context: RequestContext,
  ): Promise<ReplyOf<typeof includeContract>> {
    const { reply: exclusion, revision } = await this.change(context, async (options) => {
      const plan = planInclusion(cidr, await this.readTable(options));
      if (plan !== null) return plan;
      const message = `${cidr} is not excluded by the store`;
      throw new SkeinError('exclusion_not_found', message, { field: 'cidr', facts: { cidr } });
    });
    return { exclusion, revision };
  }

  /** Plans and commits a change, again if another change came first. */
  private async change<Reply>(
    context: RequestContext,
    plan: (options: CallOptions) => Promise<Plan<Reply> & { readonly unchangedAt?: number }>,
  ): Promise<{ reply: Reply; revision: number }> {
    const options = callOptions(context);
    for (let attempt = 0; attempt < maxAttempts; attempt += 1) {
      const { transaction, reply, unchangedAt } = await plan(options);
      if (unchangedAt !== undefined) return { reply, revision: unchangedAt };
      const { succeeded, revision } = await this.commit(transaction, options);
      if (succeeded) return { reply, revision };
    }
    throw tooBusy();
  }

  private async readDirectory(options: CallOptions): Promise<NetworkDirectory> {
    const [table, vnis, routes] = await Promise.all([
      this.readTable(options),
      readAll(this.store, { prefix: keys.vnis, keysOnly: true }, options),
      this.readRoutes(options),
    ]);
    return {
      table,
      vnis: new Set(vnis.kvs.map(({ key }) => Number(key.slice(keys.vnis.length)))),
      routes,
      nameOf: (networkId: string) => networkId,
    };
  }

  private async decide<Reply>(options: CallOptions, plan: Planner<Reply>): Promise<Plan<Reply>> {
    return this.decideOn(await this.readDirectory(options), options, plan);
  }

  /** The names of other networks are read only if an error message needs one. */
  private async decideOn<Reply>(
    directory: NetworkDirectory,
    options: CallOptions,
    plan: Planner<Reply>,
  ): Promise<Plan<Reply>> {
    const outcome = plan(directory);
    if (outcome.ok || outcome.refusal.code !== 'subnet_overlap') return replyOrThrow(outcome);
    const { kvs } = await readAll(this.store, { prefix: keys.networks }, options);
    const names = new Map(
      kvs.map((kv) => parseValue<NetworkRecord>(kv)).map(({ id, name }) => [id, name]),
    );
    return replyOrThrow(plan({ ...directory, nameOf: (id) => names.get(id) ?? id }));
  }

  /** Routes that the agents reported. The audit finds routes that were added after an overlapping subnet. */
  private async readRoutes(options: CallOptions): Promise<HostRoute[]> {
    const { kvs } = await readAll(this.store, { prefix: keys.hosts }, options);
    return kvs
      .map((kv) => parseValue<HostRecord>(kv))
      .flatMap(({ name: host, routes = [] }) =>
        routes.flatMap((text) => {
          const parsed = parseCidr(text);
          // Old records have the routes of a VPN too.
          return parsed.ok && !isCatchAll(parsed.value) ? [{ cidr: parsed.value, host }] : [];
        }),
      );
  }

  private async readTable(options: CallOptions): Promise<Versioned<SubnetTable>> {
    const kv = await this.store.get(keys.subnetTable, options);
    return { record: kv ? parseValue(kv) : { subnets: [] }, modRevision: kv?.modRevision ?? 0 };
  }

  private commit({ compare, success }: Transaction, options: CallOptions) {
    const request = { compare: [...compare], success: success.map(asStored), failure: [] };
    return commitAuthored(this.store, request, options);
  }
}

export function callOptions(context: RequestContext): CallOptions {
  return { context, timeoutMs: Math.max(1, context.deadline.remainingMs()) };
}

function networkIn(kv: KeyValue): Versioned<NetworkRecord> {
  return { record: fromStoredNetwork(parseValue(kv)), modRevision: kv.modRevision };
}

/** Plans have the records of networks as services know them. */
function asStored(operation: Transaction['success'][number]): Transaction['success'][number] {
  if (operation.type !== 'put' || !operation.key.startsWith(keys.networks)) return operation;
  const record = JSON.parse(operation.value) as NetworkRecord;
  return { ...operation, value: JSON.stringify(storedNetwork(record)) };
}

function tooBusy(): SkeinError {
  const message = 'Too many concurrent changes of networks: try again';
  return new SkeinError('overloaded', message, { facts: { attempts: maxAttempts } });
}
