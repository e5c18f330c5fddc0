import { describe, expect, it } from '@jest/globals';
import { createHostKey, signText } from '@skein/authority';
import { accessRequestText, secretsRequestText, type ManagerEntry } from '@skein/contracts';
import { demandHost, demandManager } from './secrets-rule';

const nowMs = 1_800_000_000_000;
const [own, other] = [createHostKey(), createHostKey()];
const h2: ManagerEntry = {
  id: 'h2',
  address: '192.0.2.2',
  state: 'joining',
  publicKey: own.publicKey,
};

function signed({ seed }: typeof own, host = 'h2', at = nowMs, textOf = secretsRequestText) {
  return {
    host,
    at,
    signature: signText(Buffer.from(seed).toString(), textOf({ host, at })),
  };
}

describe("the managers' secrets", () => {
  it.each(['joining', 'active'] as const)('go to a manager that is %s', (state) => {
    expect(() => demandManager(signed(own), [{ ...h2, state }], own, nowMs)).not.toThrow();
  });

  it.each([
    ['a worker', signed(other, 'h3'), h2, other],
    ["a worker that gives a manager's id", signed(other), h2, own],
    ["a worker that has joined with a manager's id", signed(other), h2, other],
    ['a key that has been replaced', signed(own), h2, other],
    ['a removed host', signed(own), h2, undefined],
    ['a manager that is leaving', signed(own), { ...h2, state: 'leaving' }, own],
    ['a manager that has left', signed(own), { ...h2, state: 'left' }, own],
    ['a manager without a recorded key', signed(own), { ...h2, publicKey: undefined }, own],
    ['a malformed signature', { ...signed(own), signature: '?' }, h2, own],
    ['an old request', signed(own, 'h2', nowMs - 600_000), h2, own],
    ['an old request with a new time', { ...signed(own, 'h2', 1), at: nowMs }, h2, own],
  ] as const)('are refused to %s', (_, request, entry, identity) => {
    expect(() => demandManager(request, [entry], identity, nowMs)).toThrow(
      expect.objectContaining({ code: 'forbidden' }) as never,
    );
  });
});

describe("the cluster's access", () => {
  const asked = (key: typeof own, at = nowMs) => signed(key, 'h2', at, accessRequestText);

  it('goes to a host that has joined', () => {
    expect(() => demandHost(asked(own), own, nowMs)).not.toThrow();
  });

  it.each([
    ['another key', asked(other), own],
    ['a removed host', asked(own), undefined],
    ['an old request', asked(own, nowMs - 600_000), own],
    ['a signature for another purpose', signed(own), own],
  ])('is refused to %s', (_, request, identity) => {
    expect(() => demandHost(request, identity, nowMs)).toThrow(
      expect.objectContaining({ code: 'forbidden' }) as never,
    );
  });
});
