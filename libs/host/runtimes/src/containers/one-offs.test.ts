// The containers that run once beside a service have its project and its rules, and are no
// backends.

import { expect, it } from '@jest/globals';
import { isOneOff, projectOf } from '@skein/share';
import type { Labels } from './container';
import { endpointNames } from './container-names';
import { ImageLabels } from './image-labels';
import { withPodmanComposeRun } from './one-offs';

const compose = (labels: Labels): Labels =>
  Object.fromEntries(
    Object.entries(labels).map(([key, value]) => [`com.docker.compose.${key}`, value]),
  );
const built = compose({ project: 'shop', service: 'web', version: '5.3.0' });
const hook = { ...built, ...compose({ hook: 'pre_start' }) };
const committed = { ...built, ...compose({ 'container-number': '1', image: 'sha256:0' }) };
const ofPodman = {
  ...compose({ project: 'shop', service: 'web', 'container-number': '1' }),
  'io.podman.compose.project': 'shop',
};

function seen(name: string, labels: Labels): object {
  const { names } = endpointNames({ name, labels, aliases: ['web', 'api', '0123456789ab'] });
  return { ...names, project: projectOf(names), isOneOff: isOneOff(names) };
}
const oneOff = { project: 'shop', service: 'web', isOneOff: true, aliases: ['0123456789ab'] };
const stranger = { project: '', isOneOff: false };

it.each([
  ['a step of Compose 5.3', built, {}, oneOff],
  ['a step from the image that Compose has built', hook, built, oneOff],
  ['a step of a Compose without a version', { ...hook, ...compose({ version: '' }) }, {}, oneOff],
  ['a step whose image is gone', hook, null, oneOff],
  ['another container of that image', built, built, stranger],
  ['a container whose image is gone', built, null, stranger],
  ['a container of an image that `docker commit` has made', committed, committed, stranger],
  [
    'a container that Compose has made from such an image',
    { ...committed, ...compose({ image: 'sha256:digest' }) },
    committed,
    { project: 'shop', service: 'web', isOneOff: false },
  ],
])('%s', async (_, labels, Labels, expected) => {
  const images = new ImageLabels(async () => Labels && { Config: { Labels } });
  expect(seen('c', await images.written(labels, 'sha256:1'))).toMatchObject(expected);
});

it.each([
  ['shop_web_tmp4711', ofPodman, true],
  ['shop-web-tmp0', ofPodman, true],
  ['shop_web_1', ofPodman, false],
  ['my_tmp1', ofPodman, false],
  ['shop_web_tmp1', compose({ project: 'shop', service: 'web', 'container-number': '1' }), false],
])('%s of %j is of podman-compose run: %s', (name, labels, isRun) => {
  const replica = { service: 'web', isOneOff: false, aliases: ['api', '0123456789ab'] };
  expect(seen(name, withPodmanComposeRun(name, labels))).toMatchObject(isRun ? oneOff : replica);
});
