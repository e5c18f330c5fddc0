// The configuration file of a device, as wg-quick and the WireGuard apps read it. Pure.

import { plainValue } from '@skein/basics';
import type { DeviceSettings } from '@skein/contracts';
import { parseAddress } from '@skein/ip';
import { tunnelEndpoint } from '@skein/share';
import { invalidOption } from '../framework/invalid-field';

/** Where the device finds its host, if that is not the host's own address and port. */
export interface Endpoint {
  readonly hostAddress?: string;
  readonly port?: number;
}

/** Shorter than the time after which home routers forget a UDP flow. */
const keepaliveSeconds = 25;

export function parseEndpoint(given: string): Endpoint {
  const text = plainValue(given).toLowerCase();
  if (parseAddress(text).ok) return { hostAddress: text };
  const [, ipv6, name, port] = /^(?:\[(.+)\]|([a-z0-9][\w.-]*))(?::(\d{1,5}))?$/.exec(text) ?? [];
  const hostAddress = name ?? (parseAddress(ipv6 ?? '').ok ? ipv6 : undefined);
  const isPort = port === undefined || (Number(port) >= 1 && Number(port) <= 65_535);
  if (hostAddress !== undefined && isPort)
    return { hostAddress, ...(port && { port: Number(port) }) };
  const expected = 'a name or an address, with or without a port, such as vpn.example.com:51840';
  throw invalidOption('endpoint', `--endpoint needs ${expected}`);
}

/** Without `privateKey`, its line is a comment that the user replaces. */
export function deviceFile(settings: DeviceSettings, privateKey: string | undefined): string {
  return [
    '[Interface]',
    privateKey === undefined ? '# PrivateKey = your own' : `PrivateKey = ${privateKey}`,
    `Address = ${settings.addresses.join(', ')}`,
    `DNS = ${settings.dns.join(', ')}`,
    `MTU = ${settings.mtu}`,
    '',
    '[Peer]',
    `PublicKey = ${settings.hostKey}`,
    `Endpoint = ${tunnelEndpoint(settings.hostAddress, settings.port)}`,
    `AllowedIPs = ${settings.allowedIps.join(', ')}`,
    `PersistentKeepalive = ${keepaliveSeconds}`,
  ].join('\n');
}
