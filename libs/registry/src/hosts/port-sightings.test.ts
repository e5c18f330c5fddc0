import { describe, expect, it } from '@jest/globals';
import type { HostRecord } from '@skein/contracts';
import { PortSightings } from './port-sightings';

const open = { id: 'h2', tunnel: { port: 51_830 } } as HostRecord;
const host = { ...open, publicAddress: '198.51.100.2' };

describe('PortSightings', () => {
  it('commits only ports of a host behind NAT that differ from the known ones', () => {
    const sightings = new PortSightings();
    expect(sightings.seen(open, 'h1', { 0: 1_024 }, 0)).toBeUndefined();
    expect(sightings.seen(host, 'h1', { 0: 51_830, 1: 51_831 }, 0)).toBeUndefined();
    const known = { ...host, publicPorts: { 0: 1_024 } };
    expect(sightings.seen(known, 'h1', { 0: 1_024 }, 0)).toBeUndefined();
    expect(sightings.seen(known, 'h1', { 1: 1_025 }, 0)).toEqual({ 0: 1_024, 1: 1_025 });
  });

  it('believes one witness until it is silent, since some NATs show each another port', () => {
    const sightings = new PortSightings();
    expect(sightings.seen(host, 'h1', { 0: 1_024 }, 0)).toEqual({ 0: 1_024 });
    expect(sightings.seen(host, 'h3', { 0: 2_048 }, 9_000)).toBeUndefined();
    expect(sightings.seen(host, 'h3', { 0: 2_048 }, 10_000)).toEqual({ 0: 2_048 });
  });
});
