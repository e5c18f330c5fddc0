// The demo's policy: audit the traffic, apply the rules that it suggests, and deny everything else.

import { answerOf, connect, startBackend } from './backends';
import type { Observation } from './report';
import { must, type Stage } from './stage';

const network = 'web';

export async function learnPolicy(stage: Stage): Promise<Observation> {
  const { api } = stage;
  const stop = await startBackend(stage, 'db', 'db-1', 'h3');
  const db = [stage.container('db-1').address, '80'] as const;
  await stage.updateNetwork({ policy: 'audit' });
  await answerOf(stage, 'db-1', { container: 'a' }, db);
  const rules = await stage.until('a rule is suggested', async () => {
    const found = await api.get('/v1/networks/{network}/policy/suggestion', { network });
    return found.rules.length > 0 ? found.rules : null;
  });
  const names = rules.map(({ name }) => name).join(', ');
  must(names === 'a-to-db-80', `the suggested rules are: ${names}`);
  await stage.change(() => api.post('/v1/networks/{network}/policy', { rules }, { network }));
  await stage.updateNetwork({ policy: 'deny' });
  const [, ofB] = await Promise.all([
    answerOf(stage, 'db-1', { container: 'a' }, db),
    connect(stage, { container: 'b' }, db),
  ]);
  must(ofB === 'ECONNREFUSED', `b got the answer '${ofB}'`);
  const flows = await stage.until('a denied flow is listed', async () => {
    const found = await api.get('/v1/networks/{network}/flows', { network, denied: true });
    return found.flows.length > 0 ? found.flows : null;
  });
  const denied = flows.map(({ from, to }) => `${from.name} to ${to.name}`).join(', ');
  must(denied === 'b to db', `the denied flows are: ${denied}`);
  await stage.updateNetwork({ policy: 'allow' });
  await stop();
  // On a network with service addresses, db outlives its backend. It would be marked as idle while a later step compares the store.
  const { services } = await api.get('/v1/networks/{network}', { network });
  if (services === 'vip') await stage.deleteService('db');
  return {
    observed: `the audit saw a connect to db and suggested the rule ${names}; with deny, a still connects, b is refused, and the flows list its attempt`,
    facts: { rules: [names], denied },
  };
}
