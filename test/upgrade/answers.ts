// The answers of a release about its data: from REST, from the command line, and for each key. A later release must return the same, but
// may add to it.

import type { Json, RunningBuild } from '../compatibility/running-build';

const networks = [
  'web',
  'dual',
  'six',
  'fenced',
  'inside',
  'own',
  'pooled',
  'shop',
  'secret',
  'app-default',
];

export const explainPath = '/v1/explain?network=web&from=web-1&to=web-2';

const reads = [
  '/v1/networks?limit=1000',
  ...networks.flatMap((name) => [
    `/v1/networks/${name}`,
    `/v1/networks/${name}/endpoints?limit=1000`,
    `/v1/networks/${name}/addresses?limit=1000`,
    `/v1/networks/${name}/services?limit=1000`,
  ]),
  '/v1/networks/shop/policy',
  '/v1/devices',
  '/v1/networks/shop/records',
  '/v1/networks/web/endpoints?stopped=true',
  '/v1/cluster/defaults',
  '/v1/cluster/backup-schedule',
  '/v1/host-keys',
  '/v1/networks/gone',
  '/v1/networks/web/endpoints/chosen',
  '/v1/exclusions',
  '/v1/hosts',
  '/v1/hosts/h2/networks',
  '/v1/hosts/h4',
  '/v1/tokens',
  '/v1/access',
  '/v1/mutes',
  '/v1/networks/shop/endpoints/my_db',
  '/v1/leases/app?keys=true',
  '/v1/cluster/settings',
  // Held, formerly held, and of a deleted network.
  '/v1/addresses/10.61.0.20',
  '/v1/addresses/10.61.0.80',
  '/v1/addresses/10.69.0.2',
  explainPath,
];

const commands = [
  'network ls',
  'network show dual',
  'network addresses web',
  'network exclusions',
  'endpoint ls',
  'endpoint show web chosen',
  'service ls web',
  'service show web db',
  'host ls',
  'host networks h1',
  'token ls',
  'address show 10.61.0.20',
  'explain web web-1 web-2',
  'kv get --prefix app/',
  'kv history app/config/7',
  'lease show app',
  'cluster members',
  'export',
];

export interface Answers {
  /** Revision of the store when its keys were read. */
  readonly revision: number;
  readonly keys: readonly Json[];
  /** Earlier revisions that the store still has. */
  readonly history: readonly Json[];
  readonly events: readonly Json[];
  readonly rest: Readonly<Record<string, Json>>;
  readonly commands: Readonly<Record<string, Json>>;
}

/** `at` is an earlier revision. Default: the current one. */
export async function askAll(build: RunningBuild, at?: number): Promise<Answers> {
  const get = async (path: string) => withoutResting((await build.rest('GET', path)).body);
  const before = at === undefined ? '' : `&revision=${at}`;
  const { revision, kvs } = await get(`/v1/kv?prefix=&limit=10000${before}`);
  const { revisions: history } = await get('/v1/kv/history?prefix=app/&limit=1000');
  const rest: Record<string, Json> = {};
  for (const path of reads) rest[path] = await get(path);
  const told: Record<string, Json> = {};
  for (const line of commands) {
    const { stdout, stderr } = await build.short(...line.split(' '), '--json');
    told[line] = stdout === '' ? { stderr } : withoutResting(JSON.parse(stdout));
  }
  const events = await eventsUntil(build, at ?? revision);
  return { revision: at ?? revision, keys: kvs, history, events, rest, commands: told };
}

/** Removes resting addresses, since their rest ends. */
function withoutResting(answer: Json): Json {
  if (!Array.isArray(answer?.holders)) return answer;
  return { ...answer, holders: answer.holders.filter(({ state }: Json) => state !== 'resting') };
}

async function eventsUntil(build: RunningBuild, last: number): Promise<Json[]> {
  const found: Json[] = [];
  for (let from = 0; ;) {
    const headers = { accept: 'application/json' };
    const { body } = await build.rest(
      'GET',
      `/v1/events?from=${from}&limit=1000`,
      undefined,
      headers,
    );
    found.push(...body.events.filter(({ revision }: Json) => revision <= last));
    const newest = body.events.at(-1)?.revision ?? last;
    if (newest >= last) return found;
    from = newest + 1;
  }
}
