// One project: its services with their hosts, health, ports and bytes, its networks, and its problems.

import { portsText, type ServiceRate } from '@skein/gateway-client';
import { keyOf } from '@skein/problems';
import { Warnings } from '../../actions/policy-effects';
import { Card, Figures } from '../../components/card';
import { NetworkProtection } from '../../components/network-protection';
import { Cause } from '../../components/problem-list';
import { HealthMark, StateLine } from '../../components/state-mark';
import { FoundTable, ListTable } from '../../components/table';
import { useLive } from '../../gateway/live-context';
import { healthOfAll } from '../../model/health';
import { namesText } from '../../model/names-text';
import { distinct, problemsOf, type Project, type ProjectService } from '../../model/projects';
import { bytesText } from '../../model/traffic';
import { byName, hostName, nameOrder } from '../../model/world';
import { useProjectFacts } from './use-project-facts';

export function ProjectDetails({ project }: { readonly project: Project }) {
  const { world, problems } = useLive();
  const { services: published = [], rates = [], silent = [] } = useProjectFacts(project) ?? {};
  const own = problemsOf(world, project, problems);
  const networks = byName(project.networkIds.flatMap((id) => world.networks.get(id) ?? []));
  const hostsOf = ({ endpoints }: ProjectService) =>
    distinct(endpoints.map(({ host }) => hostName(world, host))).sort(nameOrder);
  const portsOf = ({ name, endpoints }: ProjectService): string[] =>
    distinct([
      ...published
        .filter(
          (service) =>
            service.project === project.name &&
            [name, `${name}.${project.name}`].includes(service.name),
        )
        .flatMap(({ publishing }) => portsText(publishing) ?? []),
      ...endpoints.flatMap(({ ports }) => ports?.split(',') ?? []),
    ]);
  const ratesOf = ({ name }: ProjectService) => rates.filter(({ service }) => service === name);
  const healths = project.services.flatMap((service) => service.healths);
  const live = healths.filter(({ tone }) => tone === 'good').length;
  return (
    <>
      <p className="crumbs">
        <a href="#/projects">All projects</a> / <b>{project.name}</b>
      </p>
      <Figures
        figures={[
          {
            name: 'Services',
            value: project.services.length,
            note: `on ${namesText(project.hostIds.map((id) => hostName(world, id)).sort(nameOrder))}`,
          },
          { name: 'Containers', value: `${live} of ${healths.length}`, note: 'are live' },
          { name: 'Sent', value: rateText(rates, 'sent'), note: totalText(rates, 'sent') },
          {
            name: 'Received',
            value: rateText(rates, 'received'),
            note: totalText(rates, 'received'),
          },
        ]}
      />
      <div className="grid">
        <Card className="wide found" title={`Services of ${project.name}`}>
          <Warnings
            texts={silent.length > 0 ? [`The bytes of ${namesText(silent)} are missing`] : []}
          />
          <FoundTable
            label="Services"
            rows={project.services}
            keyOf={({ name }) => name}
            textsOf={(service) => [service.name, ...hostsOf(service), ...portsOf(service)]}
            columns={[
              { title: 'Service', cell: ({ name }) => name },
              {
                title: 'Containers',
                cell: (service) => <HealthMark {...healthOfAll(service.healths)} />,
              },
              { title: 'Hosts', look: 'wrapped', cell: (service) => namesText(hostsOf(service)) },
              {
                title: 'Ports',
                look: 'mono wrapped',
                cell: (service) => portsOf(service).join(', ') || undefined,
              },
              {
                title: 'Sent',
                look: 'number',
                cell: (service) => <Bytes rates={ratesOf(service)} way="sent" />,
              },
              {
                title: 'Received',
                look: 'number',
                cell: (service) => <Bytes rates={ratesOf(service)} way="received" />,
              },
            ]}
          />
        </Card>
        <Card className="half" title="Networks">
          <ListTable
            label="Networks"
            rows={networks}
            keyOf={({ id }) => id}
            columns={[
              { title: 'Network', cell: ({ name }) => name },
              { title: 'Policy', cell: (network) => <NetworkProtection network={network} /> },
            ]}
          />
        </Card>
        <Card className="half" title="Problems">
          {own.length === 0 && <StateLine tone="good">None</StateLine>}
          <ul className="causes">
            {own.map((problem) => (
              <Cause key={`${keyOf(problem)} ${problem.detail}`} cause={problem} all={[]} />
            ))}
          </ul>
        </Card>
      </div>
    </>
  );
}

type Way = 'sent' | 'received';

function Bytes({ rates, way }: { readonly rates: readonly ServiceRate[]; readonly way: Way }) {
  return (
    <span>
      {rateText(rates, way)} <small className="soft below">{totalText(rates, way)}</small>
    </span>
  );
}

const sum = (values: readonly number[]): number => values.reduce((all, value) => all + value, 0);

function rateText(rates: readonly ServiceRate[], way: Way): string {
  const known = rates.flatMap((rate) => rate[`${way}Rate`] ?? []);
  return known.length === 0 ? '–' : `${bytesText(sum(known))}/s`;
}

function totalText(rates: readonly ServiceRate[], way: Way): string {
  return rates.length === 0
    ? ''
    : `${bytesText(sum(rates.map((rate) => rate[`${way}Bytes`])))} in all`;
}
