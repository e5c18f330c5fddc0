import { expect, it } from '@jest/globals';
import { createAccount, createOperator, createUser } from '@nats-io/nkeys';
import { NativeKeyPair } from './key-pair';

it.each([
  ['an operator', createOperator],
  ['an account', createAccount],
  ['a user', createUser],
])('gives the same keys and signatures as the NATS package for %s', (_, create) => {
  const theirs = create();
  const ours = new NativeKeyPair(theirs.getSeed());
  const message = Uint8Array.of(1, 2, 3);
  expect(ours.getPublicKey()).toBe(theirs.getPublicKey());
  expect([...ours.getPrivateKey()]).toEqual([...theirs.getPrivateKey()]);
  expect([...ours.sign(message)]).toEqual([...theirs.sign(message)]);
});

it('refuses a seed with a wrong checksum', () => {
  const seed = createUser().getSeed();
  seed[10] = seed[10] === 65 ? 66 : 65;
  expect(() => new NativeKeyPair(seed)).toThrow(/checksum/);
});
