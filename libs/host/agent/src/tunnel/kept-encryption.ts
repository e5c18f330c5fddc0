// Invariant (P9): a network that this host has had as encrypted stays so until a share says that
// encryption was turned off since. A store that has gone back to an earlier state leaves out the
// option, or the whole network. Pure.

import type { Share, ShareNetwork } from '@skein/contracts';

export interface KeptEncryption {
  /** What to program. */
  readonly share: Share;
  /** Its encrypted networks, for the next call. */
  readonly encrypted: ShareNetwork[];
  /** Those that the given share did not have as encrypted. */
  readonly overruled: ShareNetwork[];
}

export function keepEncrypted(share: Share, before: readonly ShareNetwork[]): KeptEncryption {
  const given = new Map(share.networks.map((network) => [network.id, network]));
  const overruled = before.flatMap((kept) => {
    const network = given.get(kept.id);
    if (network === undefined) {
      return share.endpoints.some(({ networkId }) => networkId === kept.id) ? kept : [];
    }
    const { timesDecrypted, mtu, pathMtu } = kept;
    if (network.encrypted === true || (network.timesDecrypted ?? 0) > (timesDecrypted ?? 0))
      return [];
    return {
      ...network,
      encrypted: true,
      encryptionStage: undefined,
      timesDecrypted,
      mtu,
      pathMtu,
    };
  });
  for (const network of overruled) given.set(network.id, network);
  const networks = [...given.values()];
  return {
    share: overruled.length === 0 ? share : { ...share, networks },
    encrypted: networks.filter(({ encrypted }) => encrypted === true),
    overruled,
  };
}
