// Nothing in the documents is typed by readers alone. Each line of a shell block is typed by a test (`run` and `own`: test/docs), or
// stands in the list below with what tries it; and each `skein …` anywhere is one that the command line knows, options included.

import { describe, expect, it } from '@jest/globals';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command as Parser } from 'commander';
import { refuseByThrowing } from '../../apps/cli/src/output/usage';
import { makeProgram } from '../../apps/cli/src/program';
import { blocksOf, wordsOf } from '../docs/code-blocks';
import { pagesBelow } from '../docs/pages';

const root = new URL('../..', import.meta.url).pathname;
const documents = [
  'README.md',
  'CONTRIBUTING.md',
  // Decisions have no commands to type, and the reference is generated from the command line itself.
  ...pagesBelow('docs').filter((page) => !/^docs\/(adr\/|reference\/cli\.md)/.test(page)),
];

/** What tries a line that no document test types; or why nothing can. Lines that begin with the words on the left. */
const elsewhere: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'README.md': {
    curl: 'not tried: the download address is a parameter',
    './skein demo': 'test/demo/demo-run.ts',
    './skein test': 'not tried: it would run itself',
    'skein init': 'test/deploy/debian-package.test.ts',
    'skein join': 'lab/application/src/host-setup.ts',
    'skein network create': 'test/deploy/debian-package.test.ts',
  },
  'CONTRIBUTING.md': {
    './skein setup': 'not tried: tests run in a clone that was set up',
    'npm run test:fast': 'not tried: it would run itself',
    'npx oxfmt': '.ci/run',
    'npx nx show projects': '.ci/run',
    'npm run check:types': '.ci/run',
    './skein up --single': 'test/stack/single.test.ts',
    './skein token create': 'test/stack/single.test.ts',
    './skein down': 'test/demo/demo-run.ts',
  },
  'docs/guides/access.md': {
    'ssh ': 'apps/cli/src/context/context.system.test.ts',
    'skein context use': 'not tried: a fast test calls only its function',
  },
  'docs/guides/clustered-databases.md': {
    './make-secrets.sh': 'lab/application/src/clusters/rows.ts',
    'docker build': 'not tried: it needs a registry',
    'docker compose up': 'lab/application/src/clusters/project.ts',
    'docker compose exec': 'lab/application/src/clusters/patroni.ts',
    'skein network create': 'lab/application/src/clusters/rows.ts',
    skein: 'lab/application/src/clusters/patroni.ts',
  },
  'docs/guides/cni.md': {
    'skein cni install': 'test/stack/cni.test.ts',
    'skein network create': 'test/docker/podman-networks.ts',
    'podman run': 'test/docker/podman-networks.ts',
  },
  'docs/guides/database-from-a-laptop.md': {
    'npm install --global': 'test/deploy/npm-package.trial.test.ts',
    'skein policy allow': 'test/stack/forward.test.ts',
    skein: 'lab/application/src/laptop-steps.ts',
  },
  'docs/guides/discovery.md': { skein: 'test/docker/discovery.ts' },
  'docs/guides/https-for-many-applications.md': { '': 'lab/application/src/proxy-step.ts' },
  'docs/guides/monitoring.md': { '': 'lab/application/src/monitoring-step.ts' },
  'docs/guides/test-cluster.md': { '': 'test/deploy/compose.test.ts' },
  'docs/guides/docker.md': {
    'skein network create': 'test/deploy/debian-package.test.ts',
    'docker run': 'test/docker/docker.test.ts',
    'docker network create': 'test/docker/docker.test.ts',
    'skein docker enable-swarm': 'not tried: test/docker/swarm-stack.ts adds --docker-socket',
    'docker service create': 'test/docker/swarm.trial.test.ts',
  },
  'docs/guides/encryption.md': { skein: 'test/stack/encryption.trial.test.ts' },
  'docs/guides/hosts-behind-nat.md': {
    'skein init': 'lab/application/src/install.ts',
    'skein host relay': 'lab/application/src/install.ts',
    'skein host matrix': 'lab/application/src/site-steps.ts',
  },
  'docs/guides/etcd-api.md': {
    './skein up --etcd-api': 'not tried: tests start such a cluster without the command line',
    'skein token create': 'test/stack/single.test.ts',
    etcdctl: 'test/etcd-api/etcd-api.test.ts',
  },
  'docs/guides/etcd-store.md': {
    'skein up --store etcd': 'not tried: tests start such a cluster without the command line',
    'skein demo --store etcd': 'test/demo/demo.trial.test.ts',
    'SKEIN_STORE=': 'test/store/local-cluster.trial.test.ts',
    'skein store copy --from managers --to etcd://': 'test/stack/operators.trial.test.ts',
    'skein store copy': 'test/stack/recovery.test.ts',
    etcdctl: 'test/support/etcd-administration.ts',
  },
  'docs/getting-started/tour.md': {
    'npm install --global': 'test/deploy/npm-package.trial.test.ts',
  },
  'docs/guides/rest-api.md': {
    'url=': "not tried: it reads the reader's own client.json",
    'token=': "not tried: it reads the reader's own client.json",
    curl: 'not tried: it needs the two lines before it',
  },
  'docs/getting-started/install.md': {
    curl: 'lab/application/src/release/install-part.ts',
    'sudo skein init': 'lab/application/src/release/install-part.ts',
    gpgv: 'deploy/install.sh',
    sha256sum: 'deploy/install.sh',
    'sudo apt install': 'test/deploy/debian-package.test.ts',
    './skein release': 'test/deploy/npm-package.trial.test.ts',
  },
  'docs/maintainers/make-a-release.md': {
    'git tag': 'test/deploy/versions.test.ts',
    './skein release': 'test/deploy/npm-package.trial.test.ts',
  },
  'docs/reference/nats.md': {
    'skein nats credentials': 'not tried: a fast test calls only its function',
    'nats context': 'not tried: the NATS CLI keeps it for its user',
  },
  'docs/guides/networks.md': { skein: 'test/stack/routing.trial.test.ts' },
  'docs/guides/policies.md': {
    'skein explain': 'test/stack/published-ports.test.ts',
    skein: 'test/stack/flows.trial.test.ts',
  },
  'docs/getting-started/run-an-application.md': {
    'docker build': 'not tried: it needs a registry',
    docker: 'lab/application/src/service-steps.ts',
    curl: 'lab/application/src/install.ts',
    'skein service': 'test/stack/service-addresses.test.ts',
  },
  'docs/concepts/security.md': { skein: 'test/authority/authority.test.ts' },
  'docs/guides/services.md': { skein: 'test/stack/service-addresses.test.ts' },
  'docs/guides/published-ports.md': { skein: 'test/stack/published-ports.test.ts' },
  'docs/guides/floating-addresses.md': { skein: 'test/stack/routing.trial.test.ts' },
  'docs/guides/outbound.md': {
    skein: 'test/stack/service-addresses.test.ts',
    sysctl: 'test/kernel/uplink-scenario.ts',
  },
  'docs/guides/host-access.md': {
    skein: 'test/stack/service-addresses.test.ts',
    curl: 'not tried: it needs systemd-resolved',
  },
  'docs/guides/firewalls.md': { iptables: 'not tried: an example of a rule that operators add' },
  'docs/runbooks/join-a-host.md': {
    'skein join': 'lab/application/src/host-setup.ts',
    'skein leave': 'lab/application/src/member-steps.ts',
    'skein host remove': 'lab/application/src/member-steps.ts',
  },
  'docs/runbooks/backup.md': { skein: 'lab/application/src/address-steps.ts' },
  'docs/runbooks/new-addresses.md': { skein: 'lab/application/src/address-steps.ts' },
  'docs/runbooks/restore.md': {
    'skein init': 'lab/application/src/address-steps.ts',
    'skein join': 'lab/application/src/host-setup.ts',
    'skein host remove': 'lab/application/src/member-steps.ts',
    'skein doctor': 'lab/application/src/step.ts',
    'skein cluster backup': 'lab/application/src/address-steps.ts',
    'skein cluster restore': 'lab/application/src/restore-step.ts',
  },
  'docs/runbooks/layout.md': { 'skein cluster layout': 'lab/application/src/layout-step.ts' },
  'docs/runbooks/rotate-secrets.md': {
    'skein cluster rotate-secrets': 'lab/application/src/secrets-step.ts',
  },
  'docs/guides/traces.md': { 'OTEL_EXPORTER_OTLP_ENDPOINT=': 'test/stack/traces.trial.test.ts' },
  'docs/runbooks/replace-a-manager.md': {
    'skein host demote': 'test/deploy/debian-package.test.ts',
    'skein host': 'lab/application/src/member-steps.ts',
  },
  'docs/runbooks/upgrade.md': {
    'apt-mark': 'not tried: it is a command of apt alone',
    apt: 'lab/application/src/release/upgrade-part.ts',
  },
  'docs/guides/without-init.md': {
    'skein agent': 'test/authority/join-a-host.test.ts',
    'skein cluster adopt': 'lab/application/src/member-steps.ts',
  },
};

const program = makeProgram();
refuseByThrowing(program, true);
const settings = readFileSync(join(root, 'docs/reference/configuration.md'), 'utf8');

/** A command in the middle of a sentence, often without its arguments. */
const mention = /`(?:\.\/)?skein (?!setup)([a-z][^`|…]*)`/g;

/** What is wrong with a command line; empty if nothing is. */
function faultOf(words: readonly string[], parser: Parser = program): string {
  const { operands, unknown } = parser.parseOptions([...words]);
  const [verb = '', ...rest] = operands;
  const child = parser.commands.find((each) => [each.name(), ...each.aliases()].includes(verb));
  if (child !== undefined) return faultOf(words.slice(words.indexOf(verb) + 1), child);
  if (parser.commands.length > 0) return `${parser.name()} has no ${[verb, ...rest].join(' ')}`;
  if (parser.name() === 'exec' || parser.name() === 'test') return '';
  if (unknown.length > 0) return `${parser.name()} has no option ${unknown.join(' ')}`;
  const taken = parser.registeredArguments;
  const least = taken.filter(({ required }) => required).length;
  const most = taken.some(({ variadic }) => variadic) ? Number.POSITIVE_INFINITY : taken.length;
  const fits = operands.length >= least && operands.length <= most;
  return fits ? '' : `${parser.name()} takes other arguments than ${operands.join(' ')}`;
}

/** The names of the commands and subcommands with which these words begin. */
function verbsOf([word, ...rest]: readonly string[], parser: Parser = program): string[] {
  const child = parser.commands.find((each) => each.name() === word);
  return child === undefined ? [] : [child.name(), ...verbsOf(rest, child)];
}

/** The file must exist. For a line of `skein`, its code must also have the command, as one string or as a string for each word. */
function isTyped(line: string, file: string): boolean {
  const code = readFileSync(join(root, file), 'utf8').replaceAll(/^\s*(\/\/|\/?\*).*/gm, '');
  if (!/^(\.\/)?skein /.test(line)) return true;
  const verbs = verbsOf(wordsOf(line).slice(1)).join(`[\\s',]+`);
  return new RegExp(`(skein |\\} |['\`])${verbs}\\b`).test(code);
}

describe.each(documents)('%s', (document) => {
  const lines = (mark: 'run' | 'own' | '') => blocksOf(document, mark).flat();

  it('has no line that nothing tries', () => {
    const listed = Object.entries(elsewhere[document] ?? {});
    const by = ({ text }: { text: string }) => listed.find(([words]) => text.startsWith(words));
    expect(lines('').filter((line) => by(line) === undefined)).toEqual([]);
    const used = new Set(lines('').map((line) => by(line)?.[0]));
    expect(listed.filter(([words]) => !used.has(words))).toEqual([]);
    const untried = lines('').flatMap((line) => {
      const [, place = ''] = by(line) ?? [];
      return place.startsWith('not tried') || isTyped(line.text, place) ? [] : [[line.text, place]];
    });
    expect(untried).toEqual([]);
  });

  it('says nothing that the command line does not know', () => {
    const typed = (['run', 'own', ''] as const)
      .flatMap(lines)
      .flatMap(({ text }) => text.split(/;| \| /).map((part) => part.trim()));
    const wrong = typed
      .filter((text) => /^(\.\/)?skein (?!setup( --dev)?$)/.test(text))
      .map((text) => [text, faultOf(wordsOf(text).slice(1))] as const)
      .filter(([, fault]) => fault !== '');
    expect(wrong).toEqual([]);
    const mentioned = [...readFileSync(join(root, document), 'utf8').matchAll(mention)]
      .map(([, line = '']) => [line, faultOf(wordsOf(line))] as const)
      .filter(([, fault]) => / has no /.test(fault));
    expect(mentioned).toEqual([]);
    const named = typed.flatMap((text) => /^(SKEIN_\w+)=/.exec(text)?.[1] ?? []);
    expect(named.filter((name) => !settings.includes(`\`${name}\``))).toEqual([]);
  });
});

describe('a mistake', () => {
  it.each([
    ['a verb that is not there', 'cluster burn m1', 'cluster has no burn m1'],
    ['an option that is not there', 'host list --all', 'list has no option --all'],
    ['an argument too few', 'explain web a', 'explain takes other arguments than web a'],
    ['an argument too many', 'host show h1 h2', 'show takes other arguments than h1 h2'],
  ])('is found: %s', (_, line, fault) => {
    expect(faultOf(line.split(' '))).toBe(fault);
  });
});
