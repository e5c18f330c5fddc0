import { expect, it } from '@jest/globals';
import { createUser } from '@nats-io/nkeys';
import { jwtAuthenticator } from '@nats-io/transport-node';
import { signIn } from './sign-in';

it('signs the challenge as the NATS client does', () => {
  for (let made = 0; made < 2; made += 1) {
    const credentials = { jwt: () => 'a.b.c', seed: createUser().getSeed() };
    const nonce = `challenge ${made}`;
    const theirs = jwtAuthenticator(credentials.jwt, credentials.seed)(nonce);
    expect(theirs).toMatchObject(signIn(credentials)(nonce) as object);
  }
});
