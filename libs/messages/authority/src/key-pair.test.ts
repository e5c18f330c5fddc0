import { expect, it } from '@jest/globals';
import { createAccount, createOperator, createUser } from '@nats-io/nkeys';
import { nativeKeyPair } from './key-pair';
import { parseSeed, seedText } from './key-text';

it.each([
  ['an operator', createOperator],
  ['an account', createAccount],
  ['a user', createUser],
])('gives the same keys and signatures as the NATS package for %s', (_, create) => {
  const theirs = create();
  const ours = nativeKeyPair(theirs.getSeed());
  const message = Uint8Array.of(1, 2, 3);
  const { kind, key } = parseSeed(theirs.getSeed());
  expect(seedText(kind, key)).toBe(Buffer.from(theirs.getSeed()).toString());
  expect(ours.getPublicKey()).toBe(theirs.getPublicKey());
  expect([...ours.getPrivateKey()]).toEqual([...theirs.getPrivateKey()]);
  expect([...ours.sign(message)]).toEqual([...theirs.sign(message)]);
});

it('refuses a seed with a wrong checksum', () => {
  const seed = createUser().getSeed();
  seed[10] = seed[10] === 65 ? 66 : 65;
  expect(() => nativeKeyPair(seed)).toThrow(/checksum/);
});
