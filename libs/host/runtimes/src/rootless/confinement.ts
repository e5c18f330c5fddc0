// Turns the names and labels that a rootless user has chosen into those that the user may have.
// Everything that comes from the user's Podman passes here first. Pure.

import { tryOr } from '@skein/basics';
import { composeLabel, composeLabelPrefix, ignoredImageLabel } from '@skein/share';
import { parsePorts, projectLabel, projectSuffix, publishLabel, refusedLabel } from '@skein/share';
import {
  differsLabel,
  hostsOfServiceLabel,
  isContainerId,
  spreadLabel,
  userDomain,
  userLabel,
  type Admission,
} from '@skein/share';
import { skeinLabels } from '../containers/container-labels';

type Labels = Readonly<Record<string, string>>;

/** With the domain, a name stays within the limit of DNS. */
const maxNameLength = 200;
const maxLabelLength = 63;
const askRoot = 'ask root to run `skein rootless allow USER --port PORT`';
const serviceLabel = `${composeLabelPrefix}service`;
/** These labels of Skein concern only the container's own service. */
const harmlessLabels: ReadonlySet<string> = new Set([
  ...['affinity', 'prefer-local', 'check', 'reset-on-failure', 'address'].map(
    (option) => `skein.service.${option}`,
  ),
  ...['skein.health', hostsOfServiceLabel, spreadLabel, differsLabel, ignoredImageLabel],
]);
/** The labels of Skein, and those that give a container a service or a project. */
const meaningfulLabel = /^\s*skein\.|^com\.docker\.(swarm\.|stack\.|compose\.(service|project)$)/i;

export function fullName(name: string, { user }: Pick<Admission, 'user'>): string {
  return `${name.slice(0, maxNameLength)}.${userDomain(user)}`;
}

/** The service `db` of the project `shop` becomes `db.shop.user-alice` of `shop-user-alice`. */
export function confinedLabels(labels: Labels, admission: Admission): Record<string, string> {
  const { user } = admission;
  const domain = userDomain(user);
  const given = composeLabel({ labels }, 'project');
  const project = given && projectSuffix(given).slice(0, maxLabelLength - domain.length - 1);
  const service = composeLabel({ labels }, 'service');
  const ofSkein = Object.entries(skeinLabels(labels));
  const [refusal] = ofSkein.flatMap((label) => refusalOf(label, admission) ?? []);
  return {
    ...Object.fromEntries(Object.entries(labels).filter(([key]) => !meaningfulLabel.test(key))),
    ...Object.fromEntries(ofSkein.filter((label) => refusalOf(label, admission) === undefined)),
    ...(refusal && { [refusedLabel]: refusal }),
    ...(project && { [projectLabel]: `${project}-${domain}` }),
    ...(project && service && { [serviceLabel]: `${projectSuffix(service)}.${project}.${domain}` }),
    [userLabel]: user,
  };
}

/** Podman adds the start of the id, and Compose the name of the service. */
export function confinedAliases(
  aliases: readonly string[],
  labels: Labels,
  admission: Admission,
): string[] {
  const given = composeLabel({ labels }, 'service')?.toLowerCase();
  const service = confinedLabels(labels, admission)[serviceLabel];
  return [...new Set(aliases.map((alias) => alias.toLowerCase()))]
    .filter((alias) => !isContainerId(alias))
    .map((alias) => (alias === given && service ? service : fullName(alias, admission)));
}

export function permitsPorts(
  { ports }: Pick<Admission, 'ports'>,
  first: number,
  count: number,
): boolean {
  return new Set(ports.filter((own) => own >= first && own < first + count)).size === count;
}

export function refusedPortText(network: string, port: number): string {
  return `The clients of -p would get past the policy deny of ${network}. Leave out -p for port ${port}, or ${askRoot}`;
}

function refusalOf([key, value]: [string, string], { user, ports }: Admission): string | undefined {
  if (harmlessLabels.has(key)) return undefined;
  if (key !== publishLabel) return `The label ${key} is not for rootless containers: remove it`;
  const asked = tryOr(() => parsePorts(value), undefined);
  const isPermitted = asked?.every(({ port, count = 1 }) => permitsPorts({ ports }, port, count));
  if (isPermitted) return undefined;
  const which = ports.length === 0 ? 'no port' : `only the ports ${ports.join(', ')}`;
  return `The label ${key} is refused: ${user} may publish ${which}. Use -p, or ${askRoot}`;
}
