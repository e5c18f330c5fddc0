// Reads and writes the qdisc `clsact` and its filters. The numbers are from linux/rtnetlink.h,
// pkt_sched.h and pkt_cls.h.
//
// A block is a list of filters that several devices of a namespace share. Its number also shows
// that a qdisc is Skein's, so the qdiscs and filters of other programs are never changed.

import { constants } from 'node:os';
import { Attributes, nested, NLM_F, numberAt, struct, text, u32, type Request } from '../codec';
import type { OpenNamespace } from '../open-namespace';

const RTM = { NEWQDISC: 36, DELQDISC: 37, GETQDISC: 38, NEWTFILTER: 44, GETTFILTER: 46 };
const TCA = { KIND: 1, OPTIONS: 2, INGRESS_BLOCK: 13, EGRESS_BLOCK: 14 };
const TCA_BPF = { CLASSID: 3, FD: 6, NAME: 7, FLAGS: 8 };
const TCA_BPF_FLAG_ACT_DIRECT = 1;
const TC_H_CLSACT = 0xffff_fff1;
const TCM_IFINDEX_MAGIC_BLOCK = 0xffff_ffff;
const clsactHandle = 0xffff_0000;
const tcmsgBytes = 20;
/** The preference 1, and ETH_P_ALL in network byte order. */
const firstForAllProtocols = 0x1_0300;
const filterName = 'skein';
const { EINVAL, ENODEV, ENOENT } = constants.errno;

const tcmsg = (index: number, handle = 0, parent = 0, info = 0): Buffer =>
  struct([4, 0], [4, index], [4, handle], [4, parent], [4, info]);

/** Fails if the device has such a qdisc already. */
export function addClsact(index: number, ingressBlock: number, egressBlock?: number): Request {
  const buffers = [
    tcmsg(index, clsactHandle, TC_H_CLSACT),
    text(TCA.KIND, 'clsact'),
    u32(TCA.INGRESS_BLOCK, ingressBlock),
    ...(egressBlock === undefined ? [] : [u32(TCA.EGRESS_BLOCK, egressBlock)]),
  ];
  return { type: RTM.NEWQDISC, flags: NLM_F.CREATE | NLM_F.EXCL, buffers };
}

export function deleteClsact(index: number): Request {
  const buffers = [tcmsg(index, clsactHandle, TC_H_CLSACT)];
  return { type: RTM.DELQDISC, buffers, tolerates: [EINVAL, ENODEV, ENOENT] };
}

export interface Qdisc {
  /** The index of its device. */
  readonly index: number;
  /** It filters what arrives, as `clsact` and `ingress` do. The others shape what leaves. */
  readonly isIngress: boolean;
  readonly block: number | undefined;
}

/** Lists the qdiscs that a program has added. The kernel's default ones have no handle. */
export function addedQdiscs({ socket }: OpenNamespace): Qdisc[] {
  return socket.listNow({ type: RTM.GETQDISC, buffers: [tcmsg(0)] }, (body) => {
    if (numberAt(body, 8, 4) === 0) return undefined;
    return {
      index: numberAt(body, 4, 4),
      isIngress: numberAt(body, 12, 4) === TC_H_CLSACT,
      block: new Attributes(body, tcmsgBytes).number(TCA.INGRESS_BLOCK),
    };
  });
}

export function ingressQdisc(namespace: OpenNamespace, index: number): Qdisc | undefined {
  return addedQdiscs(namespace).find((qdisc) => qdisc.index === index && qdisc.isIngress);
}

/** The program finds `classId` in each packet's `tc_classid`. */
export function putFilter(block: number, program: number, classId: number): Request {
  const options = nested(
    TCA.OPTIONS,
    u32(TCA_BPF.FD, program),
    text(TCA_BPF.NAME, filterName),
    u32(TCA_BPF.FLAGS, TCA_BPF_FLAG_ACT_DIRECT),
    u32(TCA_BPF.CLASSID, classId),
  );
  const place = tcmsg(TCM_IFINDEX_MAGIC_BLOCK, 1, block, firstForAllProtocols);
  const flags = NLM_F.CREATE | NLM_F.REPLACE;
  return { type: RTM.NEWTFILTER, flags, buffers: [place, text(TCA.KIND, 'bpf'), options] };
}

/** False too if the block does not exist. */
export function hasFilter({ socket }: OpenNamespace, block: number): boolean {
  const request = { type: RTM.GETTFILTER, buffers: [tcmsg(TCM_IFINDEX_MAGIC_BLOCK, 0, block)] };
  const nameIn = (body: Buffer): string | undefined =>
    new Attributes(body, tcmsgBytes).nested(TCA.OPTIONS).text(TCA_BPF.NAME);
  return socket.listNow(request, nameIn).includes(filterName);
}
