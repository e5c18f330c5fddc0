import { expect, it } from '@jest/globals';
import type { Change } from '@skein/vxlan';
import { MacHistory, maxAddresses } from './mac-history';

const put = { action: 'put', netns: 'n1', networkId: 'web', reason: '' } as const;
const created: Change = { ...put, kind: 'namespace' };

function row(mac: string, address = '10.0.0.2'): Change {
  return { ...put, kind: 'neighbor', address, mac };
}

const others = Array.from({ length: maxAddresses }, (_, at) => row('c', `other ${at}`));

it.each<[string, Change[], number]>([
  ['does not announce the first use of an address', [created], 0],
  ['does not announce an address that returns with its MAC', [created, row('b')], 0],
  ['does not announce in a namespace that was created again', [row('a'), created], 0],
  ['announces an address with another MAC', [created, row('a')], 1],
  ['announces an unknown address after a restart of the agent', [], 1],
  ['announces an unknown address after it has forgotten some', [created, ...others], 1],
])('%s', (_, earlier, count) => {
  const history = new MacHistory();
  history.record(earlier);
  expect(history.record([row('b')])).toHaveLength(count);
});
