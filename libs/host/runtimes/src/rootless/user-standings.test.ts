import { expect, it } from '@jest/globals';
import type { Time } from '@skein/basics';
import { GivenHost } from '../../test/given-host';
import { UserStandings } from './user-standings';

it('has a container described again when root takes its short name, and not before', () => {
  const host = new GivenHost();
  const own = { id: 'e1', networkId: 'n1', user: 'alice', shortNames: ['app'] };
  host.endpointsInShare = [own];
  const standings = new UserStandings('alice', {
    hostId: 'h1',
    endpoints: host.endpoints,
    file: { read: () => undefined, write: () => undefined },
    time: { after: (_ms: number, work: () => void) => work() } as unknown as Time,
  });
  const changed: string[] = [];
  standings.onChange = (containerId) => changed.push(containerId);
  const place = { endpointId: 'e1', networkId: 'n1', containerId: 'c1' };
  const names = { name: 'app.user-alice', labels: { 'skein.user': 'alice' } };
  const container = { ...place, ...names, keepsData: false, siblings: [] };
  expect(standings.labelsOf(container)).toEqual({ 'skein.short-names': 'app' });
  standings.shareChanged(null);
  expect(changed).toEqual([]);
  host.endpointsInShare = [own, { id: 'e2', networkId: 'n1', name: 'app', aliases: [] }];
  standings.shareChanged(null);
  expect([changed, standings.labelsOf(container)]).toEqual([['c1'], {}]);
});
