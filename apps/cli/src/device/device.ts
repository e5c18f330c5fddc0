// skein device …. The private key is made here, printed once and sent nowhere. Standard output
// has only the file, so everything else that `add` says goes to standard error.

import { plainValue } from '@skein/basics';
import { colors, formatDuration, parseDuration, time } from '@skein/cli-output';
import type { addDeviceContract, ReplyOf } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { withoutPrefix } from '@skein/ip';
import { makeOutputPrivate, newWireguardKey } from '@skein/machine';
import { isPublicAddress } from '@skein/share';
import { invalidOption } from '../framework/invalid-field';
import type { Session } from '../framework/session';
import { labelsText, programmedText, warn } from '../output/texts';
import { deviceFile, parseEndpoint } from './device-file';

interface AddOptions {
  readonly label?: Record<string, string>;
  readonly ttl?: string;
  readonly host?: string;
  readonly port?: number;
  readonly endpoint?: string;
  readonly publicKey?: string;
  readonly qr?: boolean;
  readonly wait?: number;
}

type Added = ReplyOf<typeof addDeviceContract>;

/** A host may have to build the network first, and to start wireguard-go. */
const defaultWaitMs = 10_000;

export async function add(session: Session, network: string, name: string, options: AddOptions) {
  const { api, out } = session;
  const { label: labels, ttl, host, port, publicKey, qr, wait = defaultWaitMs } = options;
  if (qr && (publicKey !== undefined || out.json))
    throw invalidOption('qr', '--qr works neither with --public-key nor with --json');
  const endpoint = options.endpoint === undefined ? {} : parseEndpoint(options.endpoint);
  const key = publicKey === undefined ? newWireguardKey() : { publicKey: plainValue(publicKey) };
  const body = { name, publicKey: key.publicKey, host, port, labels, expiresAt: expiryOf(ttl) };
  const adding = api.post('/v1/networks/{network}/devices', body, { network, wait });
  const added = await out.progress('adding the device', adding);
  const privateKey = 'privateKey' in key ? key.privateKey : undefined;
  const file = deviceFile({ ...added.settings, ...endpoint }, privateKey);
  if (privateKey !== undefined) makeOutputPrivate();
  if (qr) out.line(await qrCodeOf(file));
  else await out.showData({ ...added, file: `${file}\n` }, file);
  tell(session, added, options);
}

function expiryOf(ttl: string | undefined): number | null | undefined {
  if (ttl === undefined) return undefined;
  if (plainValue(ttl).toLowerCase() === 'never') return null;
  const ttlMs = parseDuration(ttl, 'ttl');
  if (ttlMs < 1_000) throw invalidOption('ttl', '--ttl needs at least 1s, or the word never');
  return Math.ceil((Date.now() + ttlMs) / 1_000) * 1_000;
}

/** The blocks are the light parts. Colors make the code right on a light terminal too. */
async function qrCodeOf(file: string): Promise<string> {
  const { renderUnicodeCompact } = await import('uqr');
  const code = renderUnicodeCompact(file, { border: 4 });
  return code.replace(/.+/g, (line) => colors.whiteOnBlack(line));
}

function tell({ out }: Session, added: Added, { endpoint, publicKey }: AddOptions): void {
  const { device, settings, isNew, behind } = added;
  const { name, network, host, port, expiresAt } = device;
  const addresses = device.addresses.map(withoutPrefix).join(', ');
  const until = expiresAt === undefined ? 'until it is removed' : `until ${time(expiresAt)}`;
  out.note(
    `${name} ${isNew ? 'may' : 'may still'} enter ${network} through ${host} as ${addresses}, ${until}`,
  );
  if (publicKey === undefined) out.note('The file has its private key, which is not shown again.');
  else if (isNew) out.note("Put the device's private key into this file. No earlier file works.");
  else
    out.note(
      `A file of the device stays valid if it has the same Address, PublicKey and Endpoint as this one. One from before ${time(device.createdAt)} does not work.`,
    );
  out.note(
    `Open ${port}/udp in any firewall before ${host}. On ${host} itself: skein firewall open ${port}/udp`,
  );
  if (endpoint === undefined && !isPublicAddress(settings.hostAddress))
    out.note(
      `${settings.hostAddress} is a private address. For a device elsewhere, change Endpoint in the file.`,
    );
  if (behind.length > 0) warn(out, `the device is ${programmedText(behind)}`);
  if (device.state === 'failed') warn(out, `${host} does not let it in: see \`skein doctor\``);
}

export async function list({ api, out }: Session, network: string | undefined) {
  const devices = await api.list('/v1/devices', 'devices', { network });
  const rows = devices.map(({ lastHandshakeAt: at, ...device }) => ({
    ...(network === undefined && { network: device.network }),
    device: device.name,
    addresses: device.addresses.map(withoutPrefix).join(', '),
    'enters at': `${device.host}:${device.port}`,
    state: device.state,
    'last handshake': at && `${formatDuration(Math.max(0, Date.now() - at))} ago`,
    expires: time(device.expiresAt),
    labels: labelsText(device.labels),
  }));
  const none = `no devices; add one with \`skein device add ${network ?? 'NETWORK'} NAME\``;
  out.showTable({ devices }, rows, none);
}

export async function remove(
  { api, out }: Session,
  network: string,
  device: string,
  { wait = defaultWaitMs }: { readonly wait?: number },
) {
  const removing = api.delete('/v1/networks/{network}/devices/{device}', { network, device, wait });
  const removed = await out.progress('removing the device', removing);
  const { unconfirmedHost: host } = removed;
  // Invariant (P11): success means that the device is out.
  if (host !== undefined) {
    const message = `Device ${device} is removed, but its host ${host} has not confirmed that`;
    const hint = `The device may reach the containers on ${host} until the agent there reaches a manager. To be sure, shut ${host} down.`;
    throw new SkeinError('deadline_exceeded', message, { facts: { host, hint } });
  }
  out.show(removed, () => `${device} is out of ${network}`);
}
