// Plans the steps for the devices and the DNS records of one network. Pure.

import { SkeinError } from '@skein/contracts';
import { recordLimits } from '@skein/share';
import { labelsText } from '../output/texts';
import type { DeviceSettings } from './file-format';
import { differences, stepFor, type Draft } from './step';

type Devices = ReadonlyMap<string, DeviceSettings>;
type Records = ReadonlyMap<string, readonly string[]>;

/** Devices go before the rules change, and come after that, so they never meet the wrong rules. */
export function planDevices(has: Devices, wanted: Devices): Draft[] {
  return [...new Set([...has.keys(), ...wanted.keys()])].sort().flatMap((name) => {
    const [old, next] = [has.get(name), wanted.get(name)];
    const change = { kind: 'device', name } as const;
    const stays = old !== undefined && next !== undefined && hasSameCable(old, next);
    const removals = old === undefined || stays ? [] : [{ ...change, from: textOf(old) }];
    const removal = stepFor('close', removals, { kind: 'remove device', device: name });
    if (next === undefined) return removal;
    const { publicKey, host, port, labels = {}, expires = null } = next;
    if (publicKey === undefined) {
      const field = `devices.${name}`;
      throw new SkeinError('invalid_request', `Device ${name} needs \`public-key\``, { field });
    }
    const [from, to] = [stays ? textOf(old) : undefined, textOf(next)];
    const spec = { name, publicKey, host, port, labels, expiresAt: expires };
    const opens = !stays || !endsEarlier(old, next);
    const additions = from === to ? [] : [{ ...change, from, to, opens }];
    return [...removal, ...stepFor('open', additions, { kind: 'add device', device: name, spec })];
  });
}

/** A host or a port that the file leaves out may be any. */
function hasSameCable(old: DeviceSettings, next: DeviceSettings): boolean {
  const { publicKey, host = old.host, port = old.port } = next;
  return publicKey === old.publicKey && host === old.host && port === old.port;
}

/** Returns whether only the expiry differs, and is earlier. Any label may match a rule. */
function endsEarlier(old: DeviceSettings, next: DeviceSettings): boolean {
  const isEarlier = (next.expires ?? Infinity) < (old.expires ?? Infinity);
  return isEarlier && textOf({ ...next, expires: old.expires }) === textOf(old);
}

function textOf({ publicKey, labels = {}, expires }: DeviceSettings): string {
  const sorted = Object.fromEntries(Object.entries(labels).sort());
  const until = expires === undefined ? undefined : `until ${new Date(expires).toISOString()}`;
  return [publicKey, labelsText(sorted), until].filter(Boolean).join(', ');
}

/** Removals come first, since they make room, and may be what keeps a new record from a loop. */
export function planRecords(has: Records, wanted: Records): Draft[] {
  const textsOf = (records: Records): object =>
    Object.fromEntries([...records].map(([name, targets]) => [name, targets.join(', ')]));
  const changes = differences('record', textsOf(has), textsOf(wanted)).sort(
    (a, b) => Number(wanted.has(a.name)) - Number(wanted.has(b.name)) || (a.name < b.name ? -1 : 1),
  );
  const size = recordLimits.changesOfRequest;
  return Array.from({ length: Math.ceil(changes.length / size) }).flatMap((_, at) => {
    const part = changes.slice(at * size, (at + 1) * size);
    const names = part.map(({ name }) => name);
    const remove = names.filter((name) => !wanted.has(name));
    const add = names.flatMap((name) =>
      wanted.has(name) ? { name, targets: wanted.get(name) } : [],
    );
    return stepFor('open', part, { kind: 'change records', records: { add, remove } });
  });
}
