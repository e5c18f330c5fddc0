// Compares the verdict of `skein explain` with a real connection, for containers that are attached
// in random ways. SKEIN_SEED chooses others.

import { seededRandom } from '@skein/swim';
import { demand, soon } from '../checks';
import { internetAddress } from '../hosts';
import type { Row } from './rows';
import { forbidden, network, type Container, type Scene } from './scene';

const cases = 30;
/** Docker takes the gateway of the network with the first name. */
const otherNetworks = {
  'a-open': '--outbound',
  'z-open': '--outbound',
  'a-denying': '--outbound --policy deny',
  'z-inner': '--internal',
  'z-bridged': '--no-outbound',
};
const bridges = ['a-bridge', 'z-bridge'];
const optionsOfMain = [
  '--outbound --confined',
  '--outbound --confined',
  '--outbound --no-confined',
  '--no-outbound --confined',
  '--no-outbound --no-confined',
];
/** The first three have one address, so their order decides which of them are reached. */
const targets = [
  '198.18.0.1',
  'api.allowed.test',
  'neighbor.test',
  'other.test',
  'private.allowed.test',
  'six.allowed.test',
];

/** Docker's firewall drops the traffic of Podman's own bridges, with or without Skein. */
const podmanRules = (verb: '-I' | '-D'): string =>
  ['-i', '-o'].map((side) => `iptables ${verb} DOCKER-USER ${side} podman+ -j ACCEPT`).join('; ');

interface Verdict {
  readonly ok: boolean;
  readonly isUnknown?: true;
  readonly steps: readonly { readonly step: string; readonly detail: string }[];
}

export const verdicts: Row = async (scene) => {
  const { operator, runtimes } = scene;
  const seed = Number(process.env['SKEIN_SEED'] ?? 1);
  const random = seededRandom(seed);
  const pick = <T>(choices: readonly T[]): T => choices[Math.floor(random() * choices.length)] as T;
  for (const [name, options] of Object.entries(otherNetworks))
    await operator.skein(`network create ${name} ${options}`);
  const ofBridges = (verb: string): string =>
    runtimes
      .flatMap((runtime) => bridges.map((name) => `${runtime} network ${verb} ${name}`))
      .join('; ');
  await scene.sh(`${ofBridges('create')}; ${podmanRules('-I')}`);
  const outcomes: Outcome[] = [];
  for (let at = 0; at < cases; at += 1) {
    const runtime = pick([...runtimes, 'docker'] as const);
    const container = { runtime, name: `case${at}`, ...(random() < 0.5 && { port: 9_120 }) };
    const other = pick(['', '', ...bridges, ...Object.keys(otherNetworks)]);
    const [first, second] = other !== '' && random() < 0.5 ? [other, network] : [network, other];
    const options = pick(optionsOfMain);
    await operator.skein(`network update ${network} ${options}`);
    await scene.start(container, `--network ${first}`);
    if (second !== '') await scene.sh(`${runtime} network connect ${second} ${container.name}`);
    const asked = targets
      .map((target) => ({ target, order: random() }))
      .sort((one, next) => one.order - next.order);
    const way = `${runtime}${container.port ? ' -p' : ''} on ${first} ${second}, ${options}`;
    for (const outcome of await compare(
      scene,
      container,
      asked.map(({ target }) => target),
    ))
      outcomes.push({ ...outcome, text: `${way}: ${outcome.text}` });
    await scene.sh(`${runtime} rm -f ${container.name}`);
  }
  await operator.skein(`network update ${network} --outbound --confined`);
  await scene.sh(`${ofBridges('rm')}; ${podmanRules('-D')}`);
  for (const name of Object.keys(otherNetworks))
    await soon(() => operator.skein(`network delete ${name} --yes --end policy,encryption`));
  const wrong = outcomes.filter(({ isRight }) => !isRight).map(({ text }) => text);
  demand(wrong.length === 0, `seed ${seed}:\n${wrong.join('\n')}`);
  const passed = outcomes.filter(({ passes }) => passes).length;
  return `seed ${seed}: explain was right about ${passed} connections that passed and ${outcomes.length - passed} that did not`;
};

interface Outcome {
  readonly passes: boolean;
  readonly isRight: boolean;
  readonly text: string;
}

async function compare(
  scene: Scene,
  container: Container,
  asked: readonly string[],
): Promise<Outcome[]> {
  const { name, port } = container;
  const explain = async (question: string): Promise<Verdict> => {
    const { stdout } = await scene.operator.trySkein(`explain ${network} ${question} --json`);
    return { ok: false, steps: [], ...(JSON.parse(stdout || '{}') as Partial<Verdict>) };
  };
  const outcome = (
    question: string,
    passes: boolean,
    isRight: boolean,
    { steps }: Verdict,
  ): Outcome => {
    const said = steps.map(({ detail }) => detail).join(' | ');
    return {
      passes,
      isRight,
      text: `${question} ${passes ? 'passes' : 'fails'}, but explain says: ${said}`,
    };
  };
  await soon(() => scene.operator.skein(`endpoint show ${network} ${name}`));
  const outcomes: Outcome[] = [];
  for (const target of asked) {
    const verdict = await explain(`${name} ${target} --port 8081`);
    const passes = (await scene.call(container, `reached ${target}`)) !== '';
    outcomes.push(outcome(target, passes, verdict.ok === passes && !verdict.isUnknown, verdict));
  }
  const around = await explain(`${name} ${forbidden} --port 8081`);
  const getsOut = (await scene.call(container, `around ${forbidden}`)) !== '';
  const isTold = around.steps.some(({ step }) => step === 'other way');
  outcomes.push(
    outcome('a socket that chooses its interface', getsOut, isTold || !getsOut, around),
  );
  if (port === undefined) return outcomes;
  const inbound = await explain(`${internetAddress} ${name} --port ${port}`);
  const answers = (await scene.answeringPorts(container)) > 0;
  return [...outcomes, outcome('a client of its port', answers, inbound.ok === answers, inbound)];
}
