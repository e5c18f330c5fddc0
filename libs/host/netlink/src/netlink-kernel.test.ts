// What needs no kernel. test/kernel/netlink/netlink.test.ts has the rest.

import { expect, it } from '@jest/globals';
import { NetlinkKernel } from './netlink-kernel';

const settings = { netnsDir: '/run/netns', netnsPrefix: 'sk-' };

it.each(['../etc', 'sk-1/x', 'other-1', 'sk-', 'host'])(
  '%s is not the namespace of a network',
  (name) => {
    expect(() => new NetlinkKernel(settings).pathOf(name)).toThrow(
      'is not the namespace of a network',
    );
  },
);

it('a thread that dies fails its calls, and the next call starts another', async () => {
  // Beside the sources there is no built worker, so each thread dies at its start.
  const kernel = new NetlinkKernel(settings);
  const message = expect.stringContaining('The netlink thread has failed');
  const change = {
    action: 'put',
    object: { kind: 'namespace', netns: 'sk-1' },
    reason: '',
  } as const;
  expect(await kernel.apply([change])).toEqual([{ at: 0, code: 'program_failed', message }]);
  const request = { netns: 'sk-1', tablePrefix: '', sysctls: [], sandboxes: new Map() };
  await expect(kernel.read(request)).rejects.toMatchObject({ message });
  await kernel.close();
});
