// Reads and writes the addresses that DNS answers have opened in a network's namespace. It uses no
// libnftables, since an answer waits for each write. The numbers are from nf_tables.h.

import { constants } from 'node:os';
import { address, addressBytes } from '@skein/ip';
import { learnedMap, type Family, type LearnedAddress } from '@skein/kernel';
import {
  attribute,
  Attributes,
  ipText,
  nested,
  NLM_F,
  numberAt,
  struct,
  text,
  u32,
  type Request,
} from './codec';
import type { NetlinkSocket } from './netlink-socket';
import { nfgenmsgBytes, nftCommit, tableRequest } from './nftables-messages';

const NFT_MSG = { NEWSETELEM: 12, GETSETELEM: 13, DELSETELEM: 14 };
const NFTA_SET_ELEM_LIST = { SET: 2, ELEMENTS: 3 };
const NFTA_SET_ELEM = { KEY: 1, DATA: 2 };
const NFTA_LIST_ELEM = 1;
const NFTA_DATA_VALUE = 1;
const tolerates = [constants.errno.ENOENT];
/** This many changes fit into one send, even if all their slots change. */
const changesOfCommit = 32;

type Pair = Pick<LearnedAddress, 'client' | 'server'>;

export interface LearnedChange extends LearnedAddress {
  /** The numbers that the kernel has now. */
  readonly before: readonly number[];
}

export const pairKey = ({ client, server }: Pair): string => `${client} ${server}`;
const familyOf = ({ server }: Pair): Family => (server.includes(':') ? 'ipv6' : 'ipv4');

export class LearnedMaps {
  constructor(
    private readonly socket: NetlinkSocket,
    private readonly table: string,
  ) {}

  /** Returns all learned addresses by `pairKey`. There are none if the maps do not exist. */
  read(): Map<string, LearnedAddress> {
    const found = new Map<string, Pair & { numbers: number[] }>();
    for (const family of ['ipv4', 'ipv6'] as const) {
      const request = { ...this.#request(NFT_MSG.GETSETELEM, family), tolerates };
      for (const { slot, number, ...pair } of this.socket.listNow(request, parseSlots).flat()) {
        found.getOrInsert(pairKey(pair), { ...pair, numbers: [] }).numbers[slot] = number;
      }
    }
    return found;
  }

  /** Returns none if the address is not open for the client. */
  numbersOf(pair: Pair): number[] {
    const numbers: number[] = [];
    for (;;) {
      const asked = element(pair, numbers.length);
      const request = { ...this.#request(NFT_MSG.GETSETELEM, familyOf(pair), asked), tolerates };
      const [found] = this.socket.get(request, parseSlots) ?? [];
      if (found === undefined) return numbers;
      numbers.push(found.number);
    }
  }

  /** Each address changes in one transaction. Throws unless the kernel has `before`. */
  write(changes: readonly LearnedChange[]): void {
    for (let at = 0; at < changes.length; at += changesOfCommit) {
      const some = changes.slice(at, at + changesOfCommit);
      const refusal = nftCommit(
        this.socket,
        some.flatMap((change) => this.#requestsFor(change)),
      );
      if (refusal !== undefined) throw refusal;
    }
  }

  #requestsFor({ before, numbers, ...pair }: LearnedChange): Request[] {
    const gone = before.flatMap((number, slot) =>
      numbers[slot] === number ? [] : element(pair, slot),
    );
    const added = numbers.flatMap((number, slot) =>
      before[slot] === number ? [] : element(pair, slot, number),
    );
    const deletion = this.#request(NFT_MSG.DELSETELEM, familyOf(pair), ...gone);
    const addition = this.#request(NFT_MSG.NEWSETELEM, familyOf(pair), ...added);
    // Trap: a deletion without elements would empty the map.
    return [
      ...(gone.length > 0 ? [deletion] : []),
      ...(added.length > 0 ? [{ ...addition, flags: NLM_F.CREATE }] : []),
    ];
  }

  #request(verb: number, family: Family, ...elements: Buffer[]): Request {
    const list = elements.length > 0 ? [nested(NFTA_SET_ELEM_LIST.ELEMENTS, ...elements)] : [];
    return tableRequest(
      verb,
      this.table,
      text(NFTA_SET_ELEM_LIST.SET, learnedMap(family)),
      ...list,
    );
  }
}

function element({ client, server }: Pair, slot: number, number?: number): Buffer {
  const ends = [client, server].map((end) => addressBytes(address(end)));
  const key = attribute(NFTA_DATA_VALUE, Buffer.concat([...ends, struct([4, slot])]));
  const value =
    number === undefined ? [] : [nested(NFTA_SET_ELEM.DATA, u32(NFTA_DATA_VALUE, number))];
  return nested(NFTA_LIST_ELEM, nested(NFTA_SET_ELEM.KEY, key), ...value);
}

function parseSlots(body: Buffer): (Pair & { slot: number; number: number })[] {
  return new Attributes(body, nfgenmsgBytes).items(NFTA_SET_ELEM_LIST.ELEMENTS).flatMap((item) => {
    const found = new Attributes(item);
    const key = found.nested(NFTA_SET_ELEM.KEY).bytes(NFTA_DATA_VALUE);
    const number = found.nested(NFTA_SET_ELEM.DATA).number(NFTA_DATA_VALUE);
    if (key === undefined || number === undefined) return [];
    const size = (key.length - 4) / 2;
    const client = ipText(key.subarray(0, size));
    const server = ipText(key.subarray(size, 2 * size));
    return { client, server, slot: numberAt(key, 2 * size, 4), number };
  });
}
