// The Compose projects, or the one that the URL names.

import { useMemo } from 'react';
import { Card, Nothing } from '../../components/card';
import { usePlace } from '../../components/place';
import { HealthMark, StateMark } from '../../components/state-mark';
import { FoundTable } from '../../components/table';
import { useLive } from '../../gateway/live-context';
import { namesText } from '../../model/names-text';
import { problemsOf, projectsOf, type Project } from '../../model/projects';
import { hostName, nameOrder } from '../../model/world';
import { ProjectDetails } from './project-details';

export default function ProjectsView() {
  const { world, problems } = useLive();
  const { name } = usePlace();
  const projects = useMemo(() => projectsOf(world), [world]);
  const named = projects.find((project) => project.name === name);
  if (named !== undefined) return <ProjectDetails project={named} />;
  const hostsOf = ({ hostIds }: Project) =>
    hostIds.map((id) => hostName(world, id)).sort(nameOrder);
  const servicesOf = ({ services }: Project) => services.map((service) => service.name);
  const problemCount = (project: Project) => {
    const own = problemsOf(world, project, problems);
    const isBroken = own.some(({ severity }) => severity === 'broken');
    return own.length > 0 ? (
      <StateMark tone={isBroken ? 'bad' : 'warn'}>{own.length}</StateMark>
    ) : undefined;
  };
  return (
    <Card title="Compose projects" note={name && `${name} has no containers`}>
      {projects.length === 0 ? (
        <Nothing title="No projects">
          a Compose project appears here when it has a container in one of the networks
        </Nothing>
      ) : (
        <FoundTable
          label="Projects"
          rows={projects}
          keyOf={(project) => project.name}
          textsOf={(project) => [project.name, ...servicesOf(project), ...hostsOf(project)]}
          columns={[
            {
              title: 'Project',
              cell: (project) => <a href={`#/projects/${project.name}`}>{project.name}</a>,
            },
            { title: 'Containers', cell: ({ health }) => <HealthMark {...health} /> },
            {
              title: 'Services',
              look: 'wrapped',
              cell: (project) => namesText(servicesOf(project)),
            },
            { title: 'Hosts', look: 'wrapped', cell: (project) => namesText(hostsOf(project)) },
            { title: 'Problems', cell: problemCount },
          ]}
        />
      )}
    </Card>
  );
}
