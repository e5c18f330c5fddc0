import { expect, it } from '@jest/globals';
import type { OwnEndpoint } from '@skein/agent';
import { attachment, givenContainer } from '../../../test/given-container';
import type { Attachment } from '../container';
import { renamed, withoutFuture } from './kept-addresses';

const use = { id: 'e0', networkId: 'n1', container: { name: 'db', id: 'id-of-db' } } as OwnEndpoint;
const idle = (networkId: Attachment['networkId']): Attachment[] => [{ network: 'web', networkId }];
const stopping = [{ ...attachment, endpoint: { ...attachment.endpoint, id: 'e0' } }];

it.each([
  ['is stopped', { name: 'db', attachments: idle('n1') }, true],
  ['was renamed', { name: 'new', id: 'id-of-db', attachments: idle('n1') }, true],
  ['was created again', { name: 'db', id: 'new', attachments: idle(undefined) }, true],
  ['is in the middle of its stop', { name: 'db', attachments: stopping }, true],
  ['was removed', { name: 'other', attachments: idle('n1') }, false],
  ['has left the network', { name: 'db', attachments: idle(null) }, false],
  ['runs with another address', { name: 'db', attachments: [attachment] }, false],
])('the address of a container that %s is kept', (_, facts, isKept) => {
  expect(withoutFuture([use], [givenContainer(facts)])).toEqual(isKept ? [] : [use]);
});

const older = { ...use, id: 'older' };
const ofFormer = { ...use, id: 'of-former', container: { name: 'db', id: 'former' } };

it.each([
  ['the last that it had', [use, older], idle('n1'), ['older']],
  ['its own before that of a former container', [ofFormer, use], idle(undefined), ['of-former']],
  ['one for each interface', [use, older], [...idle('n1'), ...idle('n1')], []],
  ['one in each network', [use, { ...older, networkId: 'n2' }], idle(undefined), []],
])('of several addresses, a stopped container keeps %s', (_, uses, attachments, released) => {
  const container = givenContainer({ name: 'db', id: 'id-of-db', attachments });
  expect(withoutFuture(uses, [container]).map(({ id }) => id)).toEqual(released);
});

const compose = { 'com.docker.compose.project': 'shop', 'com.docker.compose.service': 'db' };

it.each([
  ['created', compose, true],
  ['created', { ...compose, 'com.docker.compose.project': 'blog' }, false],
  ['stopped', compose, false],
] as const)(
  'a removed container leaves its address to one that is %s, with %j',
  (state, labels, isKept) => {
    const removed = { ...use, description: { labels: compose } };
    const next = givenContainer({
      name: '0123_shop-db-1',
      state,
      labels,
      attachments: idle(undefined),
    });
    expect(withoutFuture([removed], [next])).toEqual(isKept ? [] : [removed]);
  },
);

it('a stopped container that was renamed gives up its former name', () => {
  const named = { ...use, description: { name: 'db' } };
  const now = (name: string) => renamed([named], [givenContainer({ name, id: 'id-of-db' })]);
  expect([now('db'), now('db-old')]).toEqual([[], [{ use: named, name: 'db-old' }]]);
});
