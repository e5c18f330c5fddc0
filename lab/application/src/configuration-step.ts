// One `skein apply` of the example's file takes the shop from no policy to `deny` and encryption,
// under traffic. An export from before then takes it back.

import { demand, demandEqual } from './checks';
import { rates } from './client';
import { policy, reachesDatabase } from './policy-step';
import { nameInSkein, networks, type Operator, type Step } from './step';

const file = '/root/wanted.yaml';
/** The trial's container `files` publishes a port in the network that the example lists last. */
const ruleForFiles = '      - { from: outside, to: name=files, ports: [80] }';
const both = [networks.front, networks.back].map(nameInSkein);

async function protectionsOf(operator: Operator, network: string): Promise<string> {
  const shown = await operator.skein(`network show ${network} --json`);
  const { policy = 'allow', encryptedSince } = JSON.parse(shown) as Record<string, unknown>;
  return `${String(policy)}, ${encryptedSince === undefined ? 'clear' : 'encrypted'}`;
}

async function demandProtections(operator: Operator, wanted: string): Promise<void> {
  for (const network of both) demandEqual(network, await protectionsOf(operator, network), wanted);
}

export const configuration: Step = {
  name: 'configuration',
  title: 'from no policy to deny and encryption by one apply',
  rate: rates.busy,
  prepare: async (operator) => {
    await policy.prepare?.(operator);
    // The export leaves out networks that only Compose has set, and the step `policy` leaves rules.
    const open = both.map((name) => `${name}: { rules: [], labels: { team: shop } }`).join(', ');
    await operator.hosts.on('h1', `echo 'networks: { ${open} }' >/root/open.yaml`);
    await operator.hosts.on('h1', `(cat /root/shop/skein.yaml; echo '${ruleForFiles}') >${file}`);
    await operator.skein('apply -f /root/open.yaml --yes');
    await operator.skein('export >/root/before.yaml');
  },
  run: async (operator) => {
    const { client } = operator;
    await client.untilServed();
    await demandProtections(operator, 'allow, clear');
    const differing = await operator.trySkein(`diff -f ${file}`);
    demandEqual('the exit code of diff', String(differing.code), '4');
    const applied = await operator.skein(`apply -f ${file} --wait 30000`);
    await demandProtections(operator, 'deny, encrypted');
    await operator.skein(`diff -f ${file}`);
    await client.untilServed();
    demand(!(await reachesDatabase(operator)), 'nginx still reaches the database');
    const unasked = await operator.trySkein('apply -f /root/before.yaml');
    demand(unasked.stderr.includes('add --yes'), `apply has not asked: ${unasked.stderr}`);
    await demandProtections(operator, 'deny, encrypted');
    await operator.skein('apply -f /root/before.yaml --yes --wait 30000');
    await demandProtections(operator, 'allow, clear');
    return [
      ...applied.split('\n').filter((line) => /^\d+\./.test(line)),
      'the export from before has taken the shop back, but only with --yes',
    ];
  },
  tidy: policy.tidy,
};
