// Requests of generic netlink. The numbers are from linux/genetlink.h and ethtool_netlink.h.

import { constants } from 'node:os';
import { attribute, Attributes, nested, text, u32, type Request } from './codec';
import { NETLINK, type NetlinkSocket } from './netlink-socket';
import type { OpenNamespace } from './open-namespace';

const GENL_ID_CTRL = 0x10;
const CTRL_CMD_GETFAMILY = 3;
const CTRL_ATTR = { FAMILY_ID: 1, FAMILY_NAME: 2 };
const ETHTOOL_MSG_FEATURES_SET = 12;
const ETHTOOL_A_FEATURES = { HEADER: 1, WANTED: 3 };
const ETHTOOL_A_HEADER = { DEV_NAME: 2, FLAGS: 3 };
const ETHTOOL_FLAG_OMIT_REPLY = 2;
const ETHTOOL_A_BITSET = { BITS: 3, BIT: 1, BIT_NAME: 2, BIT_VALUE: 3 };
const { ENOENT, EOPNOTSUPP } = constants.errno;

export const genlmsghdrBytes = 4;
/** All families that Skein uses have version 1. */
export const genlmsghdr = (command: number): Buffer => Buffer.of(command, 1, 0, 0);

/** Returns the type of a family's messages, if the kernel has it. Asking loads its module. */
export function familyNamed(socket: NetlinkSocket, name: string): number | undefined {
  const buffers = [genlmsghdr(CTRL_CMD_GETFAMILY), text(CTRL_ATTR.FAMILY_NAME, name)];
  return socket.get({ type: GENL_ID_CTRL, buffers, tolerates: [ENOENT] }, (body) =>
    new Attributes(body, genlmsghdrBytes).number(CTRL_ATTR.FAMILY_ID),
  );
}

/** Does what `ethtool -K` does, and leaves out the features that the kernel does not know. */
export function setFeatures(
  namespace: OpenNamespace,
  device: string,
  features: Readonly<Record<string, boolean>>,
): void {
  using socket = namespace.openSocket(NETLINK.GENERIC);
  const type = familyNamed(socket, 'ethtool');
  if (type === undefined) return;
  const header = nested(
    ETHTOOL_A_FEATURES.HEADER,
    text(ETHTOOL_A_HEADER.DEV_NAME, device),
    u32(ETHTOOL_A_HEADER.FLAGS, ETHTOOL_FLAG_OMIT_REPLY),
  );
  const requests = Object.entries(features).map(([name, isOn]): Request => {
    const value = isOn ? [attribute(ETHTOOL_A_BITSET.BIT_VALUE, Buffer.alloc(0))] : [];
    const bit = nested(ETHTOOL_A_BITSET.BIT, text(ETHTOOL_A_BITSET.BIT_NAME, name), ...value);
    const wanted = nested(ETHTOOL_A_FEATURES.WANTED, nested(ETHTOOL_A_BITSET.BITS, bit));
    const buffers = [genlmsghdr(ETHTOOL_MSG_FEATURES_SET), header, wanted];
    return { type, buffers, tolerates: [EOPNOTSUPP] };
  });
  socket.run(...requests);
}
