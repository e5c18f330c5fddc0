// The demo's policy: audit the traffic, apply the rules that it suggests, and deny everything else.

import { answerOf, connect, startBackend } from './backends';
import type { Observation } from './report';
import { hostsWaitMs, must, type Stage } from './stage';

const network = 'web';
const values = { network, wait: hostsWaitMs };

export async function learnPolicy(stage: Stage): Promise<Observation> {
  const { api } = stage;
  const { features = [] } = await api.get('/v1/hosts/{host}', { host: 'h3' });
  if (!features.includes('policy')) {
    const observed = 'skipped: this kernel cannot filter; `sudo modprobe br_netfilter` may help';
    return { observed, facts: { isSkipped: true } };
  }
  const stop = await startBackend(stage, 'db', 'db-1', 'h3');
  const db = [stage.container('db-1').address, '80'] as const;
  await api.patch('/v1/networks/{network}', { policy: 'audit' }, values);
  await answerOf(stage, 'db-1', { container: 'a' }, db);
  const { rules } = await api.get('/v1/networks/{network}/policy/suggestion', { network });
  const names = rules.map(({ name }) => name).join(', ');
  must(names === 'a-to-db-80', `the suggested rules are: ${names}`);
  await api.post('/v1/networks/{network}/policy', { rules }, values);
  await api.patch('/v1/networks/{network}', { policy: 'deny' }, values);
  const [, ofB] = await Promise.all([
    answerOf(stage, 'db-1', { container: 'a' }, db),
    connect(stage, { container: 'b' }, db),
  ]);
  must(ofB === 'ECONNREFUSED', `b got the answer '${ofB}'`);
  const { flows } = await api.get('/v1/networks/{network}/flows', { network, denied: true });
  const denied = flows.map(({ from, to }) => `${from.name} to ${to.name}`).join(', ');
  must(denied === 'b to db', `the denied flows are: ${denied}`);
  await api.patch('/v1/networks/{network}', { policy: 'allow' }, values);
  await stop();
  // On a network with service addresses, db outlives its backend. It would be marked as idle while a later step compares the store.
  const { services } = await api.get('/v1/networks/{network}', { network });
  if (services === 'vip')
    await api.delete('/v1/networks/{network}/services/{service}', { network, service: 'db' });
  return {
    observed: `the audit saw a connect to db and suggested the rule ${names}; with deny, a still connects, b is refused, and the flows list its attempt`,
    facts: { rules: [names], denied },
  };
}
