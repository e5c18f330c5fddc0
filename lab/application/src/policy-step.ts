// The way to a policy that docs/guides/policies.md describes, under traffic: audit, suggest, apply, deny. The database is put into nginx's network
// for this step, so that only the policy keeps them apart.

import { demand, demandEqual } from './checks';
import { rates } from './client';
import { reachDockerPort } from './install';
import { replaceReplica } from './service-steps';
import { nameInSkein, networks, type Operator, type Step } from './step';

const both = [networks.front, networks.back].map(nameInSkein);
const [front = '', back = ''] = both;
/** A list of rules shows `project=shop` in this form. */
const ofShop = 'label:com.docker.compose.project=shop';
const databaseOf = (operator: Operator): string => operator.containerOf('redis');

async function setPolicy(operator: Operator, policy: string): Promise<void> {
  for (const network of both)
    await operator.skein(`network update ${network} --policy ${policy} --yes`);
}

/** Tells whether the database answers nginx. */
export async function reachesDatabase(operator: Operator): Promise<boolean> {
  const address = await operator.addressOf('h3', databaseOf(operator), networks.front);
  const ping = `docker exec ${operator.containerOf('nginx')} timeout 5 redis-cli -h ${address} ping`;
  return (await operator.hosts.try('h1', ping)).stdout.trim() === 'PONG';
}

/** The numbers that Redis has given the connections of the replicas. */
function pooledConnections(operator: Operator): Promise<string> {
  return operator.hosts.on(
    'h3',
    `docker exec ${databaseOf(operator)} redis-cli client list | grep cmd=incr | cut -d ' ' -f 1`,
  );
}

async function rulesOf(operator: Operator, network: string): Promise<string> {
  const { rules } = JSON.parse(await operator.skein(`policy list ${network} --json`)) as {
    rules: { from: string; to: string; ports?: string[] }[];
  };
  return rules.map(({ from, to, ports }) => `${from} to ${to} ${ports}`).join(', ');
}

export const policy: Step = {
  name: 'policy',
  title: 'audit, suggest, apply, deny',
  rate: rates.busy,
  prepare: async (operator) => {
    await operator.hosts.on(
      'h3',
      `docker network connect ${networks.front} ${databaseOf(operator)}`,
    );
    demand(await reachesDatabase(operator), 'nginx does not reach the database without a policy');
  },
  run: async (operator) => {
    const { client } = operator;
    await client.untilServed();
    const pool = (await pooledConnections(operator)).split('\n');
    await setPolicy(operator, 'audit');
    await client.untilServed();
    await reachDockerPort(operator);
    for (const network of both) {
      await operator.skein(`policy suggest ${network} >/root/${network}.yaml`);
      await operator.skein(`policy apply ${network} -f /root/${network}.yaml`);
    }
    const rules = [await rulesOf(operator, front), await rulesOf(operator, back)];
    const nginx = `service=nginx,${ofShop}`;
    const web = `service=web,${ofShop}`;
    const wanted = `${nginx} to ${web} 8000, outside to ${nginx} 80`;
    demandEqual(`the rules of ${front}`, rules[0] ?? '', wanted);
    await setPolicy(operator, 'deny');
    await client.untilServed();
    const open = (await pooledConnections(operator)).split('\n');
    const lost = pool.filter((connection) => !open.includes(connection));
    demandEqual("the database's connections that were lost", String(lost), '');
    await replaceReplica(operator);
    demand(!(await reachesDatabase(operator)), 'nginx still reaches the database');
    const listed = await operator.skein(`flows ${front} --denied`);
    // A container that was connected by hand has no service in that network, so it is listed under its own name.
    const row = new RegExp(`^nginx\\.shop +${databaseOf(operator)} +6379/tcp .* denied$`, 'm');
    const attempt = row.exec(listed)?.[0];
    demand(attempt !== undefined, `the attempt is not among the denied flows: ${listed}`);
    return [
      `suggested: ${rules.join('; ')}`,
      `${pool.length} connections to the database from before the audit stayed open, and a new replica serves`,
      `flows --denied: ${attempt.replace(/ +/g, ' ')}`,
    ];
  },
  // The other steps start containers that these rules do not know.
  tidy: async (operator) => {
    await setPolicy(operator, 'allow');
    await operator.hosts.on(
      'h3',
      `docker network disconnect ${networks.front} ${databaseOf(operator)}`,
    );
  },
};
