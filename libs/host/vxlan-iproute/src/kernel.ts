// Executes plans in the kernel with iproute2 and nftables. A failure is reported for its change, and all other changes
// are still made.

import { probePort, vxlanName, type Change, type KernelFault } from '@skein/vxlan';
import {
  Batches,
  inPlace,
  programFailed,
  report,
  runInSandbox,
  type BatchLine,
  type ExistingPlace,
} from './batches';
import { mayHaveBridgeNetfilter, withoutBridgeNetfilter } from './bridge-netfilter';
import { openGuard, type GuardRenewal } from './guard';
import { KernelReader } from './kernel-reader';
import { networkLines, type NetworkLines } from './lines';
import { MemberFilter } from './member-filter';
import { Namespaces } from './namespaces';
import {
  isOfUnderlay,
  parted,
  RuleWriter,
  type NetworkChange,
  type RuleChange,
  type UnderlayChange,
} from './rule-writer';
import { forEachLimited, runCommand } from './run-command';

export interface KernelSettings {
  /** The directory of namespace files: `/run/netns`. */
  readonly netnsDir: string;
  readonly netnsPrefix: string;
}

export interface ApplyOptions {
  /** Called when a network's namespace, bridge and gateway addresses exist, while the other changes continue. */
  readonly onGround?: (netns: string) => void;
  /** The plan repairs drift, so a missing device may have existed before. */
  readonly isRepair?: boolean;
}

interface Applying extends ApplyOptions {
  /** Resolves when frames from the members in the forwarding rows are accepted. */
  readonly heard: Promise<void>;
  readonly faults: KernelFault[];
}

const host = { at: 'host' } as const;
/** Networks changed at the same time, and sandboxes for each. More would only wait for the kernel's global lock. */
const concurrency = 4;

export class IprouteKernel extends KernelReader {
  readonly #batches = new Batches();
  readonly #rules: RuleWriter;

  constructor({ netnsDir, netnsPrefix }: KernelSettings) {
    const namespaces = new Namespaces({ directory: netnsDir, prefix: netnsPrefix });
    super(namespaces, new MemberFilter(netnsPrefix));
    this.#rules = new RuleWriter(this.#batches, this.members);
  }

  /**
   * Executes a plan in order: first the filter of members, then each network separately. Returns the changes that
   * failed.
   */
  async apply(changes: readonly Change[], options: ApplyOptions = {}): Promise<KernelFault[]> {
    const faults: KernelFault[] = [];
    const byNetns = new Map<string, NetworkChange[]>();
    const filters = { first: [] as UnderlayChange[], last: [] as UnderlayChange[] };
    for (const change of changes) {
      if (isOfUnderlay(change)) {
        (change.action === 'put' ? filters.first : filters.last).push(change);
        continue;
      }
      const known = byNetns.get(change.netns);
      if (known === undefined) byNetns.set(change.netns, [change]);
      else known.push(change);
    }
    const heard = this.#rules.writeMembers(filters.first, faults);
    await forEachLimited(byNetns, concurrency, async ([netns, ofNetwork]) => {
      try {
        await this.#applyTo(netns, ofNetwork, { heard, faults, ...options });
      } catch (thrown) {
        // For example a full disk, or a path that can't be part of a command. Other networks continue.
        const message = thrown instanceof Error ? thrown.message : String(thrown);
        report(
          ofNetwork.map((change) => ({ change, message })),
          faults,
        );
      }
    });
    await heard;
    await this.#rules.writeMembers(filters.last, faults);
    return faults;
  }

  /**
   * Prepares for an endpoint that will soon be attached, by starting the processes that connect it. `netns`: the
   * network's namespace, if it exists.
   */
  expect(netns?: string): void {
    this.#batches.keep(host, ['ip', 'nft']);
    if (netns === undefined) return;
    this.#batches.keep({ at: 'existing', path: this.pathOf(netns) }, ['nft', 'ip', 'bridge']);
  }

  /** Allows these ports for a limited time, and no others. Returns false if that failed; then nothing has changed. */
  async renewGuard({ netns, ...renewal }: GuardRenewal & { netns: string }): Promise<boolean> {
    const inside = { at: 'existing', path: this.pathOf(netns) } as const;
    const written = await runCommand(inPlace(inside, ['nft', '-f', '-']), openGuard(renewal));
    return written.exitCode === 0;
  }

  /** Runs one batch for each stage. */
  async #applyTo(
    netns: string,
    changes: readonly NetworkChange[],
    { heard, faults, onGround, isRepair = false }: Applying,
  ): Promise<void> {
    const path = this.pathOf(netns);
    const inside = { at: 'existing', path } as const;
    const { rules, devices } = parted(changes);
    const lines = networkLines(devices, path);
    // Running processes remember devices by index and keep the namespace alive, so end them before either is replaced.
    if (this.#keepsDevices(inside, changes, isRepair))
      this.#batches.keep(inside, toolsFor(lines, rules));
    else await this.#batches.end(inside);
    const removal = changes.find(({ kind, action }) => kind === 'namespace' && action === 'remove');
    if (removal !== undefined) return this.#remove(netns, removal, faults);

    const isNew = changes.some(({ kind }) => kind === 'namespace');
    if (isNew) this.namespaces.prepare(netns);
    const place = isNew ? ({ at: 'new', path } as const) : inside;
    const ground = await this.#batches.run('ip', place, lines.ground);
    report(ground.faults, faults);
    if (!ground.entered) return;
    onGround?.(netns);

    const isDetoured =
      changes.some(({ kind }) => kind === 'detour') || (isNew && mayHaveBridgeNetfilter());
    const made = Promise.all([
      // Failures are ignored: frames would only be slower.
      isDetoured ? runCommand(inPlace(inside, withoutBridgeNetfilter), '') : null,
      this.#makeInHost(lines.host, faults),
      forEachLimited(lines.sandboxes, concurrency, ([sandbox, ofSandbox]) =>
        this.#plug(sandbox, ofSandbox, faults),
      ),
    ]);
    const unfiltered = await this.#rules.writeBeside(made, inside, rules, faults);
    const ports = lines.ports.filter(({ change }) => mayComeUp(change, unfiltered));
    const links = this.#batches.run('ip', inside, [...ports, ...lines.neighbors]);
    // Rows need their ports. Without new ports, neighbor entries and rows are written at the same time.
    if (ports.length > 0) await links;
    await heard;
    const rows = this.#batches.run('bridge', inside, lines.rows);
    report((await links).faults, faults);
    report((await rows).faults, faults);
    report((await this.#batches.run('ip', inside, lines.withdrawn)).faults, faults);
  }

  /** Whether only forwarding entries change, and ports come or go. */
  #keepsDevices(
    inside: ExistingPlace,
    changes: readonly NetworkChange[],
    isRepair: boolean,
  ): boolean {
    return changes.every((change) => {
      switch (change.kind) {
        case 'neighbor':
        case 'fdb':
        case 'flood':
        case 'source':
          return true;
        case 'port':
          return !this.#batches.hasMet(inside, change.veth);
        case 'veth':
          return change.action === 'remove' || !(change.replaces || isRepair);
        default:
          return false;
      }
    });
  }

  async #remove(netns: string, removal: Change, faults: KernelFault[]): Promise<void> {
    try {
      await this.namespaces.remove(netns);
    } catch (thrown) {
      faults.push(programFailed(removal, String(thrown)));
    }
  }

  async #makeInHost(lines: readonly BatchLine[], faults: KernelFault[]): Promise<void> {
    if (lines.length === 0) return;
    this.#batches.keep(host, ['ip']);
    report((await this.#batches.run('ip', host, lines)).faults, faults);
  }

  async #plug(path: string, lines: readonly BatchLine[], faults: KernelFault[]): Promise<void> {
    const outcome = await runInSandbox(path, lines);
    report(outcome.faults, faults, outcome.entered ? 'program_failed' : 'sandbox_not_found');
  }
}

function toolsFor(lines: NetworkLines, rules: readonly RuleChange[]): ('ip' | 'bridge' | 'nft')[] {
  const { ground, ports, neighbors, rows, withdrawn } = lines;
  const isForIp = [ground, ports, neighbors, withdrawn].some((some) => some.length > 0);
  return [
    ...(isForIp ? (['ip'] as const) : []),
    ...(rows.length > 0 ? (['bridge'] as const) : []),
    ...(rules.length > 0 ? (['nft'] as const) : []),
  ];
}

/** A port must not be set up without its source rule, or if the network's guard or filter could not be written. */
function mayComeUp(change: Change, unwritten: readonly RuleChange[]): boolean {
  const port =
    change.kind === 'port' ? change.veth : change.kind === 'probe' ? probePort : vxlanName;
  return unwritten.every((rule) =>
    rule.kind === 'source' ? rule.action === 'remove' || rule.source.port !== port : false,
  );
}
