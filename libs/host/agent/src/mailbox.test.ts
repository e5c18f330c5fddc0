import { expect, it } from '@jest/globals';
import { Mailbox } from './mailbox';

it('handles one event at a time, in the order of their arrival', () => {
  const mailbox = new Mailbox();
  const steps: string[] = [];
  mailbox.post({ kind: 'natsChanged' });
  mailbox.post({ kind: 'checkDue' });
  mailbox.open(({ kind }) => {
    steps.push(`begin ${kind}`);
    if (kind === 'natsChanged') mailbox.post({ kind: 'linkChanged' });
    steps.push(`end ${kind}`);
  });
  const kinds = ['natsChanged', 'checkDue', 'linkChanged'];
  expect(steps).toEqual(kinds.flatMap((kind) => [`begin ${kind}`, `end ${kind}`]));
});

it('goes on after a handler has thrown', () => {
  const mailbox = new Mailbox();
  const handled: string[] = [];
  mailbox.open(({ kind }) => {
    if (kind === 'checkDue') throw new Error('broken');
    handled.push(kind);
  });
  expect(() => mailbox.post({ kind: 'checkDue' })).toThrow('broken');
  mailbox.post({ kind: 'linkChanged' });
  expect(handled).toEqual(['linkChanged']);
});
