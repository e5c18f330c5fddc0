// The programs and maps of cache.c in the kernel. libbpf, which comes with iproute2, loads them.
// They stop working when this process ends.

import { release } from 'node:os';
import { getSystemErrorName } from 'node:util';
import { compareVersions, succeeds } from '@skein/basics';
import { address, addressBytes } from '@skein/ip';
import type { FastCount } from '@skein/kernel';
import { ipText, numberAt, struct } from '../codec';
import type { Libc } from '../libc';
import { loopbackIndex } from '../link-messages';
import { compiledCache } from './generated/compiled-cache';

/** In the order of the map `programs`. */
const filtered = ['arrive', 'leave', 'to_card'] as const;
export type Filter = (typeof filtered)[number];

/** The size of the map `networks`. */
export const maxNetworks = 4_096;

// From linux/bpf.h.
const BPF_TCX = { INGRESS: 46, EGRESS: 47 };
const oldKernel = 'the kernel lacks tcx, which came with Linux 6.6';
const oldLibrary =
  'this distribution has only libbpf 0.x, and the fast path needs 1.0, as in Ubuntu 24.04 and Debian 12';

/** As `enum tracking`: what a network's firewall does with the connections on its bridge. */
const trackings = ['counted', 'tracked', 'untracked'] as const;
export type Tracking = (typeof trackings)[number];

/** As `struct network`. A device is its index, or 0. */
export interface CachedNetwork {
  readonly vni: number;
  readonly clear: number;
  readonly tunnel: number;
  readonly uplink: number;
  readonly hostUplink: number;
  readonly tracking: Tracking;
}

const words = (...values: number[]): Buffer => struct(...values.map((word) => [4, word] as const));

const ipBytes = (text: string): Buffer => Buffer.from(addressBytes(address(text)));

async function loadLibbpf() {
  const { default: koffi } = await import('koffi');
  let library: ReturnType<typeof koffi.load>;
  try {
    library = koffi.load('libbpf.so.1');
  } catch {
    // The library would not help an old kernel, whose distribution may not even offer it.
    if (compareVersions(release(), '6.6.0') < 0) throw new Error(oldKernel);
    if (succeeds(() => koffi.load('libbpf.so.0'))) throw new Error(oldLibrary);
    throw new Error('the library libbpf.so.1 is missing. Install libbpf1, or libbpf on RHEL');
  }
  // Its errors would go to standard error.
  library.func('void *libbpf_set_print(void *)')(null);
  return {
    open: library.func('void *bpf_object__open_mem(const void *, size_t, void *)'),
    load: library.func('int bpf_object__load(void *)'),
    close: library.func('void bpf_object__close(void *)'),
    program: library.func('void *bpf_object__find_program_by_name(void *, const char *)'),
    descriptor: library.func('int bpf_program__fd(void *)'),
    map: library.func('int bpf_object__find_map_fd_by_name(void *, const char *)'),
    update: library.func('int bpf_map_update_elem(int, const void *, const void *, uint64_t)'),
    lookUp: library.func('int bpf_map_lookup_elem(int, const void *, void *)'),
    remove: library.func('int bpf_map_delete_elem(int, const void *)'),
    nextKey: library.func('int bpf_map_get_next_key(int, const void *, void *)'),
    query: library.func('int bpf_prog_query(int, int, uint32_t, void *, void *, void *)'),
    link: library.func('int bpf_link_create(int, int, int, void *)'),
    processors: library.func('int libbpf_num_possible_cpus()'),
  };
}

function check(doing: string, result: number): number {
  if (result >= 0) return result;
  throw new Error(`the kernel refuses to ${doing} (${getSystemErrorName(result)})`);
}

export class CacheProgram {
  #generation = 0;
  #card = 0;
  #cardLinks: number[] = [];
  readonly #cardPeers = new Set<string>();

  /** Throws an error that tells an operator why the host has no fast path. */
  static async load(libc: Libc, vxlanPort: number): Promise<CacheProgram> {
    const libbpf = await loadLibbpf();
    // Kernels without tcx also miss a container's received bytes, so `docker stats` would be wrong.
    const asked = libbpf.query(loopbackIndex, BPF_TCX.INGRESS, 0, null, null, words(0)) as number;
    if (asked < 0 && getSystemErrorName(asked) === 'EINVAL') throw new Error(oldKernel);
    check('use eBPF', asked);
    const elf = Buffer.from(compiledCache, 'base64');
    const object: unknown = libbpf.open(elf, elf.length, null);
    if (object === null) throw new Error('libbpf cannot read the programs');
    const program = new CacheProgram(libc, libbpf, object, vxlanPort);
    try {
      check('load the eBPF programs', libbpf.load(object));
      for (const [index, name] of filtered.entries())
        program.#put('programs', index, words(program.#descriptorOf(name)));
      program.forgetFlows();
      return program;
    } catch (thrown) {
      program.close();
      throw thrown;
    }
  }

  private constructor(
    private readonly libc: Libc,
    private readonly libbpf: Awaited<ReturnType<typeof loadLibbpf>>,
    private readonly object: unknown,
    private readonly vxlanPort: number,
  ) {}

  /** The program for a filter of tc. */
  filter(name: Filter): number {
    return this.#descriptorOf(`${name}_filter`);
  }

  /** When it returns, the next packet of each flow takes the ordinary path. */
  forgetFlows(): void {
    this.#generation = (this.#generation % 0xffff_ffff) + 1;
    this.#put('settings', 0, words(this.#generation, this.#card, this.vxlanPort, 0, 0));
  }

  setNetwork(number: number, network: CachedNetwork): void {
    const { vni, clear, tunnel, uplink, hostUplink } = network;
    const tracking = trackings.indexOf(network.tracking);
    this.#put('networks', number, words(vni, clear, tunnel, uplink, hostUplink, tracking));
  }

  /** 0: no card. Links of tcx need no qdisc, which would be in the way of other programs. */
  setCard(index: number): void {
    if (index === this.#card) return;
    this.#card = 0;
    this.#unlinkCard();
    this.forgetFlows();
    if (index === 0) return;
    const link = (name: string, hook: number): number =>
      check('attach to the card', this.libbpf.link(this.#descriptorOf(name), index, hook, null));
    this.#cardLinks.push(link('arrive_card', BPF_TCX.INGRESS));
    this.#cardLinks.push(link('leave_card', BPF_TCX.EGRESS));
    this.#card = index;
    this.forgetFlows();
  }

  /** The card carries only the packets to and from these IPv4 addresses, and the trials. */
  setCardPeers(vteps: readonly string[]): void {
    const map = this.#mapOf('card_peers');
    const wanted = new Set(vteps);
    const removed = [...this.#cardPeers].filter((vtep) => !wanted.has(vtep));
    for (const vtep of removed) {
      check('remove a peer of the card', this.libbpf.remove(map, ipBytes(vtep)));
      this.#cardPeers.delete(vtep);
    }
    if (removed.length > 0) this.forgetFlows();
    for (const vtep of vteps.filter((text) => !this.#cardPeers.has(text))) {
      check('add a peer of the card', this.libbpf.update(map, ipBytes(vtep), words(1), 0));
      this.#cardPeers.add(vtep);
    }
  }

  counts(): FastCount[] {
    const map = this.#mapOf('counts');
    const ofProcessors = new BigUint64Array(
      2 * check('count processors', this.libbpf.processors()),
    );
    const sum = (field: number): number =>
      ofProcessors.reduce((total, value, at) => total + (at % 2 === field ? Number(value) : 0), 0);
    return this.#senders().flatMap((sender) => {
      if (this.libbpf.lookUp(map, sender, ofProcessors) < 0) return [];
      const vtep = numberAt(sender, 4, 4) === 0 ? {} : { vtep: ipText(sender.subarray(4)) };
      return { vni: numberAt(sender, 0, 4), ...vtep, packets: sum(0), bytes: sum(1) };
    });
  }

  forgetCounts(vni: number): void {
    for (const sender of this.#senders())
      if (numberAt(sender, 0, 4) === vni) this.libbpf.remove(this.#mapOf('counts'), sender);
  }

  close(): void {
    this.#unlinkCard();
    this.libbpf.close(this.object);
  }

  #unlinkCard(): void {
    for (const link of this.#cardLinks.splice(0)) this.libc.close(link);
  }

  #senders(): Buffer[] {
    const map = this.#mapOf('counts');
    const senders: Buffer[] = [];
    for (let next; this.libbpf.nextKey(map, senders.at(-1) ?? null, (next = words(0, 0))) === 0;)
      senders.push(next);
    return senders;
  }

  #put(map: string, index: number, value: Buffer): void {
    check(`write the map ${map}`, this.libbpf.update(this.#mapOf(map), words(index), value, 0));
  }

  #mapOf(name: string): number {
    return this.libbpf.map(this.object, name) as number;
  }

  #descriptorOf(name: string): number {
    return this.libbpf.descriptor(this.libbpf.program(this.object, name)) as number;
  }
}
