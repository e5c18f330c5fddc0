// Writes share a limited number of slots.

import { expect, it } from '@jest/globals';
import { Deadline } from '@skein/messaging';
import { systemTime } from '@skein/machine';
import { EtcdConnection } from './connection';
import { maxSlots, WriteSlots } from './write-slots';

it('a write that gets no slot in time fails, and the next one gets it', async () => {
  const connection = new EtcdConnection({ members: ['127.0.0.1:1'] });
  const slots = new WriteSlots(connection, systemTime, () => 'id');
  let finish: () => void = () => undefined;
  const finished = new Promise<void>((resolve) => (finish = resolve));
  const later = Deadline.after(60_000);
  const first = Array.from({ length: maxSlots }, () => slots.use(later, () => finished));
  const late = slots.use(Deadline.after(1), () => Promise.resolve('late'));
  const next = slots.use(later, () => Promise.resolve('next'));
  await expect(late).rejects.toMatchObject({ code: 'unavailable' });
  finish();
  await Promise.all(first);
  expect(await next).toBe('next');
  connection.close();
});
