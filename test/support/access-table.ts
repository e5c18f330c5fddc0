// The access rules, derived from the gateway's routes, the contracts and the permissions of the NATS credentials. docs/reference/permissions.md lists
// them, and test/authority/access.trial.test.ts checks each one on a real gateway and a real NATS server.

import {
  hostPermissions,
  userNames,
  userPermissions,
  type Permissions,
  type UserName,
} from '@skein/authority';
import * as contracts from '@skein/contracts';
import { roles, type Contract, type EventContract, type Role } from '@skein/contracts';
import { routes } from '../../apps/gateway/src/controllers/index';

export type Token = Role | 'none';
export const tokens: readonly Token[] = ['none', ...roles];

export interface RouteAccess {
  readonly method: string;
  readonly path: string;
  /** The result with each token: 401, 403, or `answered`. */
  readonly answers: Readonly<Record<Token, 401 | 403 | 'answered'>>;
}

const openPaths = [
  '/',
  '/docs',
  '/docs/errors',
  '/openapi.json',
  '/healthz',
  '/readyz',
  '/metrics',
];

function answersTo(required: Token): RouteAccess['answers'] {
  const answerWith = (token: Token) => {
    if (required === 'none') return 'answered';
    if (token === 'none') return 401;
    return roles.indexOf(token) >= roles.indexOf(required) ? 'answered' : 403;
  };
  return Object.fromEntries(tokens.map((token) => [token, answerWith(token)])) as never;
}

export const routeTable: readonly RouteAccess[] = [
  ...openPaths.map((path) => ({ method: 'GET', path, answers: answersTo('none') })),
  ...routes
    .map(({ method, path, role }) => ({ method, path, answers: answersTo(role) }))
    .sort((one, other) => (one.path < other.path ? -1 : one.path > other.path ? 1 : 0)),
];

/** `host` stands for the host with id `h1`. */
export type Credential = UserName | 'host';
export const credentials: readonly Credential[] = [...userNames, 'host'];

export interface SubjectAccess {
  readonly subject: string;
  readonly publish: readonly Credential[];
  readonly subscribe: readonly Credential[];
}

const permissionsOf = (credential: Credential): Permissions =>
  credential === 'host' ? hostPermissions : userPermissions[credential];

function may(list: Permissions['publish'], subject: string): boolean {
  if (list === undefined) return true;
  const { allow, deny = [] } = list;
  const matches = (pattern: string) => patternOf(pattern).test(subject);
  return allow.some(matches) && !deny.some(matches);
}

/** Converts a NATS subject pattern to a regular expression. The placeholder for the user's name becomes `h1`. */
function patternOf(pattern: string): RegExp {
  const tokensOf = pattern.replace('{{name()}}', 'h1').split('.');
  const parts = tokensOf.map((token) =>
    token === '*' ? '[^.]+' : token === '>' ? '.+' : token.replace(/\W/g, '\\$&'),
  );
  return new RegExp(`^${parts.join('\\.')}$`);
}

/** An example instance for services with subjects per instance: a manager, a network's actor, a host. */
const instanceOf: Readonly<Record<string, string>> = {
  consensus: 'm1',
  ipam: 'ipam-1',
  'ipam-actor': 'n1',
  registry: 'registry-1',
  gateway: 'gateway-1',
  'host-agent': 'h1',
};
const all = Object.values(contracts) as unknown[];
const subjects = all.flatMap((each) => {
  const { servedSubject, subject, service, speaker, perInstance } = each as Contract;
  if (typeof servedSubject === 'function') {
    if (speaker !== undefined) return subject('h1');
    return subject(perInstance === true ? instanceOf[service] : undefined);
  }
  const { subjectOf, subject: heard } = each as EventContract;
  return typeof subjectOf === 'function' ? heard.replace('*', 'h1') : [];
});

export const subjectTable: readonly SubjectAccess[] = subjects.sort().map((subject) => ({
  subject,
  publish: credentials.filter((each) => may(permissionsOf(each).publish, subject)),
  subscribe: credentials.filter((each) => may(permissionsOf(each).subscribe, subject)),
}));

const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;

function tableOf(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [row(head), `|${'---|'.repeat(head.length)}`, ...rows.map(row)].join('\n');
}

const listOf = (items: readonly string[]): string => items.join(', ') || '–';
const codeOf = (items: readonly string[]): string => listOf(items.map((item) => `\`${item}\``));

/** The lowest role that a request needs. */
const tokenFor = ({ answers }: RouteAccess): Token =>
  tokens.find((token) => answers[token] === 'answered') ?? 'admin';

/** `/v1/hosts/{host}:drain` belongs to `hosts`; paths outside of `/v1` belong to the gateway itself. */
const resourceOf = ({ path }: RouteAccess): string =>
  /^\/v1\/([\w-]+)/.exec(path)?.[1] ?? 'gateway';

/** `GET` and its paths, then the other methods with theirs. */
function requestsOf(found: readonly RouteAccess[]): string {
  const byMethod = Map.groupBy(found, ({ method }) => method);
  const texts = [...byMethod].map(
    ([method, of]) => `${method} ${codeOf(of.map(({ path }) => path))}`,
  );
  return texts.join('; ') || '–';
}

function requestRows(): string[][] {
  const byResource = Map.groupBy(routeTable, resourceOf);
  return [...byResource].map(([resource, found]) => [
    resource,
    ...tokens.map((token) => requestsOf(found.filter((route) => tokenFor(route) === token))),
  ]);
}

/** Credentials that may publish on every subject are listed only once. */
const publishAll = credentials.filter((each) =>
  subjectTable.every(({ publish }) => publish.includes(each)),
);
const subscribeAll = credentials.filter((each) =>
  subjectTable.every(({ subscribe }) => subscribe.includes(each)),
);

function subjectRows(): string[][] {
  const rows = subjectTable.map(({ subject, publish, subscribe }) => {
    const [, , service = '', ...rest] = subject.split('.');
    const publishers = listOf(publish.filter((each) => !publishAll.includes(each)));
    const subscribers = listOf(subscribe.filter((each) => !subscribeAll.includes(each)));
    return { service, name: rest.join('.'), publishers, subscribers };
  });
  const alike = Map.groupBy(rows, ({ service, publishers, subscribers }) =>
    [service, publishers, subscribers].join('|'),
  );
  return [
    ['all', 'all', listOf(publishAll), listOf(subscribeAll)],
    ...[...alike].map(([key, group]) => {
      const [service = '', publishers = '', subscribers = ''] = key.split('|');
      return [service, codeOf(group.map(({ name }) => name)), publishers, subscribers];
    }),
  ];
}

/** The tables in docs/reference/permissions.md, by heading. */
export const documentedTables: Readonly<Record<string, string>> = {
  'Requests to the gateway': tableOf(['resource', 'no token', ...roles], requestRows()),
  'Subjects on NATS': tableOf(
    ['service', 'subjects', 'may publish', 'may subscribe'],
    subjectRows(),
  ),
};
