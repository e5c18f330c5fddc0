// skein export: prints what operators have set. It writes every option that can change, since
// `diff` compares only what a file has.

import type { SubnetRecord } from '@skein/contracts';
import { firstVni, planSubnets } from '@skein/ipam';
import { ruleText } from '@skein/share';
import type { Session } from '../framework/session';
import { listed } from '../output/texts';
import { readCluster, type ClusterState, type NetworkState } from './cluster-state';
import {
  fileFormat,
  otherHosts,
  type Configuration,
  type Labels,
  type NetworkSettings,
} from './file-format';
import { yamlText } from './yaml-text';

/** What operators can set besides the file, and why an export does not have it. */
export const notExported = {
  tokens: 'they are secrets',
  alerts: 'their URLs are secrets',
  'encryption keys': 'they are secrets',
  'hosts, managers and relays': 'they depend on the machines of this cluster',
  'excluded prefixes': 'they depend on the site of this cluster',
  'store settings': "they depend on the managers' disks",
  drains: 'they last only as long as some maintenance',
  'endpoints, and what Compose and labels have set': 'they come and go with containers',
  'keys and leases': 'they are the data of programs',
};

const header = [
  '# An export does not have:',
  ...Object.entries(notExported).map(([what, reason]) => `# - ${what}: ${reason}`),
].join('\n');

export async function exportFile({ api, out }: Session, { schema }: { schema?: boolean }) {
  if (schema) {
    const head = { $schema: 'http://json-schema.org/draft-07/schema#', title: 'skein.yaml' };
    return out.line(JSON.stringify({ ...head, ...fileFormat.schema }, null, 2));
  }
  const cluster = await readCluster(api);
  const data = fileFormat.write(configurationOf(cluster)) as object;
  await out.showData(data, `${header}\n${yamlText(data)}`);
  const leftOut = [...cluster.networks].filter(([, { isOnlyOfCompose }]) => isOnlyOfCompose);
  if (leftOut.length === 0) return;
  out.note(`left out, since only Compose has set them: ${listed(leftOut.map(([name]) => name))}`);
}

function configurationOf(cluster: ClusterState): Configuration {
  const hosts = [...cluster.hosts].filter(([, { labels }]) => Object.keys(labels).length > 0);
  const networks = [...cluster.networks].filter(([, { isOnlyOfCompose }]) => !isOnlyOfCompose);
  return {
    defaults: cluster.defaults.options,
    backupSchedule: cluster.backupSchedule,
    mutedProblems: [...cluster.mutedProblems],
    hosts: new Map<string, { labels: Labels }>(hosts).set(otherHosts, { labels: {} }),
    networks: new Map(networks.map(([name, network]) => [name, settingsOf(network)])),
  };
}

function settingsOf(network: NetworkState): NetworkSettings {
  const { record, options, labels, routes, rules, services, devices, records } = network;
  const { subnets, allowOverlap, attachable, internal, vni } = record;
  return {
    subnets: subnets.map(withoutDefaults),
    allowOverlap,
    ...(!attachable && { attachable }),
    ...(internal && { internal }),
    // Skein chooses no lower one by itself.
    ...(vni < firstVni && { vni }),
    ...options,
    labels,
    routes,
    rules: rules.map(ruleText),
    declaredServices: services,
    devices,
    records,
  };
}

function withoutDefaults({ gateway, reserved, ...subnet }: SubnetRecord) {
  const nothingUsed = { taken: [], blockedPrefixes: [] };
  const usual = planSubnets([{ ...subnet, reserved }], nothingUsed, { network: '', field: String });
  const isUsual = usual.ok && usual.reply[0]?.gateway === gateway;
  const hasReserved = Object.keys(reserved).length > 0;
  return { ...subnet, ...(!isUsual && { gateway }), ...(hasReserved && { reserved }) };
}
