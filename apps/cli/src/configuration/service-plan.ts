// Plans the steps for the declared services of one network, and for their published ports. Pure.

import { formatPort, type PublishedPort } from '@skein/share';
import type { NetworkContent } from './cluster-state';
import type { ServiceSettings } from './file-format';
import { differences, patchOf, stepFor, type Change, type Draft } from './step';

/**
 * `closesFirst`: the rules that guard the ports are about to change. A port with a new target then
 * closes before them, since the old target under the new rules might be forbidden by both.
 */
export function planServices(
  has: Pick<NetworkContent, 'services' | 'declarations'>,
  wanted: ReadonlyMap<string, ServiceSettings>,
  closesFirst: boolean,
): Draft[] {
  return [...new Set([...has.services.keys(), ...wanted.keys()])].sort().flatMap((service) => {
    const { publish: oldPorts = [], ...old } = has.services.get(service) ?? {};
    const { publish: newPorts = [], ...settings } = wanted.get(service) ?? {};
    const { closing, opening } = planPorts(service, oldPorts, newPorts, closesFirst);
    const isDeclared = has.declarations.has(service);
    const changes = settingChanges(old, settings);
    const { labels: _, ...flags } = settings;
    const action = { service, flags, labels: patchOf('label', changes) };
    if (!wanted.has(service)) {
      const deleted = isDeclared
        ? [{ kind: 'service', name: service, from: '' } as const, ...changes]
        : [];
      return [...closing, ...stepFor('close', deleted, { kind: 'delete service', service })];
    }
    // A service that only has ports needs no declaration for as long as it keeps them.
    const staysAsItIs = changes.length + opening.length === 0 && newPorts.length > 0;
    const declared = [{ kind: 'service', name: service, to: '' } as const, ...changes];
    const declaration =
      isDeclared || staysAsItIs
        ? stepFor('policy', changes, { kind: 'change service', ...action })
        : stepFor('policy', declared, { kind: 'declare service', ...action });
    return [...closing, ...declaration, ...opening];
  });
}

function settingChanges(has: ServiceSettings, wanted: ServiceSettings): Change[] {
  const { labels: oldLabels = {}, ...oldFlags } = has;
  const { labels = {}, ...flags } = wanted;
  return [...differences('option', oldFlags, flags), ...differences('label', oldLabels, labels)];
}

function planPorts(
  service: string,
  has: readonly PublishedPort[],
  wanted: readonly PublishedPort[],
  closesFirst: boolean,
) {
  const without = (ports: readonly PublishedPort[], others: readonly PublishedPort[]) => {
    const texts = new Set(others.map(portText));
    return ports.filter((port) => !texts.has(portText(port)));
  };
  const [removed, added] = [without(has, wanted), without(wanted, has)];
  const formerOf = (port: PublishedPort) =>
    closesFirst ? undefined : removed.find((old) => isSameListener(old, port));
  const replaced = new Set(added.map(formerOf));
  const change = { kind: 'port', name: `of ${service}` } as const;
  const closing = removed.flatMap((port) => {
    const changes = replaced.has(port) ? [] : [{ ...change, from: portText(port) }];
    return stepFor('close', changes, { kind: 'unpublish', service, port });
  });
  const opening = added.flatMap((port) => {
    const former = formerOf(port);
    const changes = [
      { ...change, from: former && portText(former), to: portText(port), opens: true },
    ];
    // The old choice of hosts must end before hosts get new labels.
    return stepFor(former ? 'policy' : 'open', changes, { kind: 'publish', service, port });
  });
  return { closing, opening };
}

/** Publishing such a port again changes its target and its hosts in place. */
function isSameListener(one: PublishedPort, other: PublishedPort): boolean {
  return (['protocol', 'address', 'port', 'count'] as const).every(
    (key) => one[key] === other[key],
  );
}

function portText(port: PublishedPort): string {
  const terms = Object.entries(port.hosts ?? {}).map(([name, value]) =>
    value === '' ? name : `${name}=${value}`,
  );
  return `${formatPort(port)}${terms.length > 0 ? ` on hosts ${terms.sort().join(',')}` : ''}`;
}
