// Writes the project of a service into a new rule. Otherwise the service of that name in a later
// project would get the same rights (P16).

import { listed, tryOr } from '@skein/basics';
import type { ServiceView } from '@skein/contracts';
import { isGroup, parseSelector, projectLabel, projectOf, projectSuffix } from '@skein/share';
import { selectorKey, type GroupSelector } from '@skein/share';
import type { GatewayClient } from './client';

interface Asking {
  readonly api: Pick<GatewayClient, 'get' | 'list'>;
  /** Gets a warning for the user. */
  readonly note: (text: string) => void;
}

type Sides = Readonly<Record<'from' | 'to', string>>;

const maxNamed = 10;

export async function withProjects(asking: Asking, network: string, sides: Sides): Promise<Sides> {
  if (Object.values(sides).every((text) => withoutProject(text) === undefined)) return sides;
  const route = '/v1/networks/{network}/services';
  const services = await asking.api.list(route, 'services', { network });
  return {
    from: await withProject(asking, services, sides.from),
    to: await withProject(asking, services, sides.to),
  };
}

async function withProject(
  { api, note }: Asking,
  services: readonly ServiceView[],
  text: string,
): Promise<string> {
  const selector = withoutProject(text);
  const meant = services.filter((service) => namesOf(service).includes(selector?.service ?? ''));
  const [first, second] = meant;
  if (second !== undefined) {
    const projects = listed(
      meant.flatMap(({ project }) => project ?? []),
      maxNamed,
    );
    note(`${text} matches the projects ${projects}, and later ones: add project=NAME for one`);
  }
  const [backend] = first?.backends ?? [];
  if (first === undefined || backend === undefined || second !== undefined) return text;
  const values = { network: first.networkId, endpoint: backend.endpointId };
  const project = projectOf(await api.get('/v1/networks/{network}/endpoints/{endpoint}', values));
  // A stack of Swarm has no label of Compose.
  if (project === '' || projectSuffix(project) !== first.project) return text;
  const labels = { ...selector?.labels, [projectLabel]: project };
  return selectorKey({ ...selector, service: namesOf(first)[0], labels });
}

/** Returns the name of a project's service in its file, and that with the project. */
function namesOf({ name, project }: ServiceView): string[] {
  if (project === undefined) return [];
  const plain = name.endsWith(`.${project}`) ? name.slice(0, -project.length - 1) : name;
  return [plain, `${plain}.${project}`];
}

/** The gateway reports a selector that is wrong. */
function withoutProject(text: string): GroupSelector | undefined {
  const selector = tryOr(() => parseSelector(text, 'selector'), undefined);
  if (selector === undefined || !isGroup(selector) || selector.service === undefined)
    return undefined;
  return projectLabel in (selector.labels ?? {}) ? undefined : selector;
}
