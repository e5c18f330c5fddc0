// What is asked of nftables without its library, which would fetch the whole ruleset first. The numbers are from
// linux/netfilter/nf_tables.h.

import { constants } from 'node:os';
import { Attributes, text, type Request } from './codec';
import type { NetlinkSocket } from './netlink-socket';

const NFNL_SUBSYS_NFTABLES = 10;
const NFNL_MSG_BATCH = { BEGIN: 16, END: 17 };
const NFT_MSG = { GETTABLE: 1, GETCHAIN: 4, GETRULE: 7, GETSET: 10 };
const NFTA_TABLE = { NAME: 1, FLAGS: 2 };
const NFTA_CHAIN = { TABLE: 1, NAME: 3, HOOK: 4, POLICY: 5 };
const NFTA_HOOK_HOOKNUM = 1;
const NF_INET_FORWARD = 2;
const NF_DROP = 0;
const NFTA_RULE = { TABLE: 1, CHAIN: 2, EXPRESSIONS: 4 };
const NFTA_SET = { NAME: 2, HANDLE: 16 };
const NFT_TABLE_F_DORMANT = 1;
export const nfgenmsgBytes = 4;
const families: Readonly<Record<string, number>> = {
  inet: 1,
  ip: 2,
  arp: 3,
  netdev: 5,
  bridge: 7,
  ip6: 10,
};
const { EINVAL, ENOENT, EOPNOTSUPP } = constants.errno;

export function nftRequest(verb: number, family: number, ...attributes: Buffer[]): Request {
  return {
    type: (NFNL_SUBSYS_NFTABLES << 8) | verb,
    buffers: [Buffer.of(family, 0, 0, 0), ...attributes],
  };
}

/** A request about the objects of a table. For each kind of them, attribute 1 names the table. */
export function tableRequest(verb: number, table: string, ...attributes: Buffer[]): Request {
  const [family, name] = familyAndName(table);
  return nftRequest(verb, family, text(1, name), ...attributes);
}

/** Makes all changes or none, and returns the kernel's first error. They must fit into one send. */
export function nftCommit(socket: NetlinkSocket, changes: readonly Request[]): Error | undefined {
  const [refusal] = socket.tryAll(batchOf(changes)).values();
  return refusal;
}

/** Like `nftCommit`, but the calling thread does not wait for the kernel. */
export async function nftCommitLater(socket: NetlinkSocket, changes: readonly Request[]) {
  const [refusal] = (await socket.tryAllLater(batchOf(changes))).values();
  return refusal;
}

function batchOf(changes: readonly Request[]): Request[] {
  const mark = (type: number): Request => ({
    type,
    buffers: [Buffer.of(0, 0, 0, NFNL_SUBSYS_NFTABLES)],
  });
  return [mark(NFNL_MSG_BATCH.BEGIN), ...changes, mark(NFNL_MSG_BATCH.END)];
}

export function familyAndName(table: string): [family: number, name: string] {
  const [family = '', name = ''] = table.split(' ');
  return [families[family] ?? 0, name];
}

export function familyName(family: number): string {
  return Object.keys(families).find((name) => families[name] === family) ?? String(family);
}

/** None if the kernel lacks nftables. */
export function tablesOf(
  socket: NetlinkSocket,
  prefix: string,
): { table: string; isDormant: boolean }[] {
  const request = { ...nftRequest(NFT_MSG.GETTABLE, 0), tolerates: [EINVAL, EOPNOTSUPP] };
  return socket.listNow(request, (body) => {
    const found = new Attributes(body, nfgenmsgBytes);
    const name = found.text(NFTA_TABLE.NAME) ?? '';
    if (!name.startsWith(prefix)) return undefined;
    const family = familyName(body[0] ?? 0);
    const flags = found.bytes(NFTA_TABLE.FLAGS)?.readUInt32BE() ?? 0;
    return { table: `${family} ${name}`, isDormant: (flags & NFT_TABLE_F_DORMANT) !== 0 };
  });
}

/** The bytes of a chain's rules as the kernel has them. They change with any change of a rule, and with the count of an unnamed counter. */
export function fingerprintOf(socket: NetlinkSocket, table: string, chain: string): string {
  const ofChain = tableRequest(NFT_MSG.GETRULE, table, text(NFTA_RULE.CHAIN, chain));
  const rules = socket.listNow(ofChain, (body) =>
    new Attributes(body, nfgenmsgBytes).bytes(NFTA_RULE.EXPRESSIONS)?.toString('latin1'),
  );
  // A list such as `{ 1, 2 }` is a set that can't change. Its name may be used again for another list, but not its handle.
  const handles = (rules.join().match(/__(set|map)\d+/g) ?? []).map((set) => {
    const request = tableRequest(NFT_MSG.GETSET, table, text(NFTA_SET.NAME, set));
    return socket.get({ ...request, tolerates: [ENOENT] }, (body) =>
      new Attributes(body, nfgenmsgBytes).bytes(NFTA_SET.HANDLE)?.toString('hex'),
    );
  });
  return [...rules, ...handles].join();
}

/** The base chains at the forward hook of IP, and whether a rule of their table contains `word`, such as the name of a link. */
export function forwardChainsOf(socket: NetlinkSocket, word: string) {
  const request = { ...nftRequest(NFT_MSG.GETCHAIN, 0), tolerates: [EINVAL, EOPNOTSUPP] };
  const chains = socket.listNow(request, (body) => {
    const found = new Attributes(body, nfgenmsgBytes);
    const family = ['inet', 'ip', 'ip6'].find((each) => families[each] === body[0]);
    const hook = found.nested(NFTA_CHAIN.HOOK).bytes(NFTA_HOOK_HOOKNUM)?.readUInt32BE();
    if (family === undefined || hook !== NF_INET_FORWARD) return undefined;
    const [table = '', name = ''] = [found.text(NFTA_CHAIN.TABLE), found.text(NFTA_CHAIN.NAME)];
    const dropsByPolicy = found.bytes(NFTA_CHAIN.POLICY)?.readUInt32BE() === NF_DROP;
    return { family, table, name, dropsByPolicy };
  });
  return chains.map(({ family, table, ...chain }) => {
    const rules = nftRequest(NFT_MSG.GETRULE, families[family] ?? 0, text(NFTA_RULE.TABLE, table));
    const hasWord = socket.listNow(rules, (body) => body.includes(word)).includes(true);
    return { ...chain, table: `${family} ${table}`, hasWord };
  });
}
