import { expect, it } from '@jest/globals';
import { faultsOfLabels } from '@skein/share';
import { ImageLabels } from './image-labels';

const ofImage = { 'Skein.Publish': '22', 'skein.allow_address': '0.0.0.0/0', tier: 'front' };
const images = new ImageLabels(async () => ({ Config: { Labels: ofImage } }));

it('an image opens no port and allows no address, and the operator learns that', async () => {
  const labels = await images.written(ofImage, 'sha256:1');
  expect(Object.keys(labels)).toEqual(['tier', 'skein.ignored-of-image']);
  expect(faultsOfLabels(labels)).toEqual([expect.stringContaining('comes from the image')]);
});

it("the operator's label wins over that of the image", async () => {
  const labels = { 'Skein.Publish': '80' };
  expect(await images.written(labels, 'sha256:1')).toEqual(labels);
});

it('no label counts while the image cannot be read', async () => {
  const silent = new ImageLabels(() => Promise.reject(new Error('no answer')));
  await expect(silent.written(ofImage, 'sha256:1')).rejects.toThrow('no answer');
});
