// The managers change to the other layout and back, while the application gets requests.

import { demandEqual, timed } from './checks';
import { hostIds } from './hosts';
import { networks, type Operator, type Step } from './step';

const unitsIn = {
  combined: 'skein@consensus skein@nats skein@services',
  separate: 'skein@consensus skein@gateway skein@ipam skein@nats skein@registry',
};
const runningUnits = `systemctl list-units --plain --no-legend --state=active,failed 'skein@*' | sed 's/\\.service.*//' | sort | xargs`;

export const changeLayout: Step = {
  name: 'layout',
  title: 'change the layout of the managers, and change it back',
  run: async (operator, { saw }) => {
    const { hosts } = operator;
    const order = ['separate', 'combined'] as const;
    const isCombined = (await hosts.on('h1', runningUnits)) === unitsIn.combined;
    const [states, files] = [await operator.hostStates(), await dataFiles(operator)];
    for (const layout of isCombined ? order : order.toReversed()) {
      const change = () => operator.skein(`cluster layout ${layout}`);
      saw(await timed(`all managers were ${layout}`, change));
      for (const host of hostIds) {
        demandEqual(`the units of ${host}`, await hosts.on(host, runningUnits), unitsIn[layout]);
        await hosts.on(
          host,
          `docker run --rm --network ${networks.back} shop ping -c 1 -w 20 files`,
        );
      }
      await operator.untilHealthy();
      demandEqual('the data files', await dataFiles(operator), files);
    }
    demandEqual('the state of the hosts', await operator.hostStates(), states);
    return ['the managers kept their data, and no host went down'];
  },
};

/** A service that cannot use its file sets it aside and begins another, which has another inode. */
async function dataFiles({ hosts }: Operator): Promise<string> {
  const found = await hosts.onAll(
    `cd /var/lib; stat -c '%n %i' skein-consensus/raft-log.sqlite skein-registry/registry.db
     find skein-consensus/ skein-registry/ -name '*damaged*'`,
  );
  return String(found);
}
