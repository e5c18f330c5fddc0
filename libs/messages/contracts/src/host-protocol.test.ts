import { describe, expect, it } from '@jest/globals';
import { SkeinError } from '@skein/errors';
import type { Contract } from './contract';
import { protocolVersionOf, RegistryProtocol } from './host-protocol';
import { heartbeatContract, registerHostContract } from './hosts';
import { declareNetworkContract, describeOwnContract } from './own-endpoints';

/** By version: the fields of these tests that a registry does not know. */
const unknownFields = [
  ['features', 'version', 'listings', 'engine', 'protocolVersion'],
  ['version', 'listings', 'engine', 'protocolVersion'],
  ['protocolVersion'],
  [],
  ['missingFeatures'],
];

class Host {
  readonly sent: object[] = [];
  readonly #protocol = new RegistryProtocol();

  constructor(public registryVersion: number) {}

  /** Returns the fields that the registry has accepted. */
  async ask(contract: Contract, request: object): Promise<string[]> {
    const { fields } = await this.#protocol.request(contract, request, async (known) => {
      this.sent.push(known);
      const fields = Object.keys(known);
      const field = fields.find((each) => unknownFields[this.registryVersion]?.includes(each));
      if (field === undefined) return { fields };
      throw new SkeinError('invalid_request', `Field '${field}': unknown field`, { field });
    });
    return fields;
  }

  greet = () => this.ask(heartbeatContract, { features: [], version: '', protocolVersion: 3 });
  describe = () => this.ask(describeOwnContract, { name: 'a', listings: null });
}

describe('a host', () => {
  it.each([
    [1, ['features'], ['name']],
    [2, ['features', 'version'], ['name', 'listings']],
    [3, ['features', 'version', 'protocolVersion'], ['name', 'listings']],
  ])('sends a registry of version %i the fields that it knows', async (version, ...accepted) => {
    const host = new Host(version);
    const greeting = await host.greet();
    host.sent.length = 0;
    expect([greeting, await host.describe()]).toEqual(accepted);
    expect(host.sent).toHaveLength(1);
  });

  it('follows a change to an older registry at once, and to a newer one with its next heartbeat', async () => {
    const host = new Host(3);
    await host.greet();
    host.registryVersion = 1;
    expect(await host.describe()).toEqual(['name']);
    host.registryVersion = 2;
    await host.greet();
    expect(await host.describe()).toEqual(['name', 'listings']);
  });

  it('sends only greetings to a registry of an early build, and goes on after its upgrade', async () => {
    const host = new Host(0);
    await expect(host.greet()).rejects.toThrow('too old for this agent: upgrade them first');
    await expect(host.describe()).rejects.toMatchObject({ code: 'version_unsupported' });
    expect(host.sent).toHaveLength(1);
    host.registryVersion = 3;
    await host.greet();
    expect(await host.describe()).toEqual(['name', 'listings']);
  });

  it('registers at a registry of version 4 without the reasons for missing features', async () => {
    const request = { machine: 'a', missingFeatures: {} };
    expect(await new Host(4).ask(registerHostContract, request)).toEqual(['machine']);
  });

  it('does not shorten a request that would get another meaning', async () => {
    const host = new Host(1);
    const declared = host.ask(declareNetworkContract, { engine: 'podman' });
    await expect(declared).rejects.toThrow('too old for Podman');
    expect(await host.ask(declareNetworkContract, { host: 'h1' })).toEqual(['host']);
  });

  it('does not take an invalid value for an older registry', async () => {
    const invalid = new SkeinError('invalid_request', 'too long', { field: 'listings' });
    const described = new RegistryProtocol().request(
      describeOwnContract,
      { listings: null },
      async (known) => ('listings' in known ? Promise.reject(invalid) : {}),
    );
    await expect(described).rejects.toBe(invalid);
  });
});

it.each([
  [{}, 0],
  [{ features: [] }, 1],
  [{ features: [], version: '0.2.0' }, 2],
  [{ features: [], version: '0.9.0', protocolVersion: 7 }, 7],
])('takes a host that has registered %j for version %i', (host, version) => {
  expect(protocolVersionOf(host)).toBe(version);
});
