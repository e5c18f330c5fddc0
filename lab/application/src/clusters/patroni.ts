// The steps of docs/guides/clustered-databases.md that only Patroni has: a switchover, and the way
// to a policy.

import { demand, demandEqual } from '../checks';
import { failoverAndBack, firstStart, type FailOver } from './events';
import type { Project } from './project';

/** Skein must reset a connection to the demoted leader. In the control, it must stay open. */
export const switchOver: FailOver = async (project, leader) => {
  const candidate = leader === 1 ? 'patroni2' : 'patroni1';
  await project.ask(`hold/patroni${leader}`);
  const printed = await project.compose(
    1,
    `exec patroni1 patronictl -c /etc/patroni.yml switchover --candidate ${candidate} --force`,
  );
  demand(!printed.includes('Switchover failed'), printed);
  await project.ask('whole');
  const wanted = project.driver === 'skein' ? 'reset' : 'open';
  demandEqual('the connection to the demoted leader', await project.ask('held'), wanted);
};

/** Learns the client's rules from a first cluster, and removes it. The next starts under `deny`. */
export async function denyAfterAudit(project: Project): Promise<void> {
  const { network } = project;
  await project.skein(`network create ${network}`);
  await project.skein(`policy apply ${network} -f rules.yaml`);
  await project.skein(`network update ${network} --policy audit`);
  for (const event of [firstStart, failoverAndBack]) await event.run(project, switchOver);
  await project.skein(`policy suggest ${network} >suggested.yaml`);
  await project.skein(`policy apply ${network} -f suggested.yaml`);
  await project.skein(`network update ${network} --policy deny --yes`);
  const rules = await project.skein(`policy list ${network}`);
  demand(/=client +service=primary +5432/.test(rules), `no rule names the alias: ${rules}`);
  await project.remove();
}

export async function demandDenied(project: Project): Promise<void> {
  const forbidden = 'docker exec client bash -c "</dev/tcp/etcd1/2379"';
  const { stderr } = await project.hosts.try(project.hostOf(3), forbidden);
  demand(stderr.includes('Connection refused'), `etcd does not refuse the client: ${stderr}`);
}
