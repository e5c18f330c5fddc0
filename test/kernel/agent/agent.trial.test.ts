import { beforeAll, expect, it } from '@jest/globals';
import { describeWherePossible, lackingProgram } from '../../support/where-possible';
import { runScenario, lackingNamespaces } from '../support/run-scenario';

type Observations = Record<string, unknown>;

const lacking = (await lackingNamespaces()) ?? lackingProgram('pgrep', 'procps');

describeWherePossible(lacking, 'agents on the real kernel', () => {
  let observed: Observations;

  beforeAll(async () => {
    observed = await runScenario<Observations>('agent/agent-scenario', [
      'agent/agent-process',
      'names/resolver-process',
    ]);
  });

  it('register with their properties', () => {
    expect(observed['registration']).toMatchObject({
      id: 'h1',
      vtep: '192.0.2.1',
      gossip: '192.0.2.1:7946',
      underlayMtu: 1500,
      bootId: 'boot-1',
    });
  });

  it('confirm the programmed revision', () => {
    expect(observed['pushes']).toEqual([
      { programmed: 2, faults: [] },
      { programmed: 4, faults: [] },
    ]);
    expect(observed['reaches']).toBe(true);
  });

  it('answer DNS queries on the gateway address', () => {
    expect(observed['names']).toEqual({
      b: 'NOERROR 10.1.0.6',
      qualified: 'NOERROR 10.1.0.5',
      service: 'NOERROR 10.1.0.5 10.1.0.6',
      'other family': 'NOERROR',
      pointer: 'NOERROR b.web',
      stream: 'NOERROR 10.1.0.5 10.1.0.6',
      unknown: 'NXDOMAIN',
      elsewhere: 'NOERROR 192.0.2.80',
      'elsewhere, below the name of the network': 'NOERROR 192.0.2.80',
      'unknown elsewhere': 'NXDOMAIN',
    });
  });

  it('answer on the common address too, in containers and on the host', () => {
    expect(observed['common address']).toEqual({
      b: 'NOERROR 10.1.0.6',
      stream: 'NOERROR 10.1.0.6',
      'on the host': 'NOERROR 10.1.0.6',
      'elsewhere on the host': 'NOERROR 192.0.2.80',
      'a name alone on the host': 'NXDOMAIN',
    });
  });

  it('still answer after invalid queries', () => {
    expect(observed['after noise']).toEqual(['NOERROR 10.1.0.6', 'NOERROR 10.1.0.6']);
  });

  it('do not forward queries from an internal network', () => {
    expect(observed['internal']).toEqual(['NOERROR 10.1.0.6', 'REFUSED']);
  });

  it('request a snapshot for a delta that does not match their state', () => {
    expect(observed['misfit']).toEqual({ wanted: true, programmed: 6 });
  });

  it('repair a deleted row, and count and report it once', () => {
    expect(observed['drift']).toEqual({ repairs: { fdb: 1 }, told: 1 });
  });

  it('withdraw the names of a host that is down, and keep its rows', () => {
    expect(observed['host down']).toEqual({ name: 'NXDOMAIN', reaches: true });
    expect(observed['host back']).toBe('NOERROR 10.1.0.6');
  });

  it('do not affect the data plane when they are killed', () => {
    expect(observed['agent killed']).toEqual({ reaches: true, name: 'NOERROR 10.1.0.6' });
  });

  it('restart without disturbing the data plane, and take it over', () => {
    expect(observed['agent back']).toEqual({
      untouched: { reaches: true, programmed: 0 },
      faults: [],
      name: 'NOERROR 10.1.0.6',
      repairs: {},
    });
  });

  it('plug in an endpoint when its sandbox appears, without counting it as drift', () => {
    expect(observed['late sandbox']).toEqual({
      faults: ['id-late sandbox_not_found'],
      repairs: {},
    });
  });

  it('show the kernel’s rows', () => {
    expect(observed['status']).toEqual({
      networks: [{ id: 'web-id', name: 'web', netns: 'sk-h1-100', endpoints: 2 }],
      rows: [
        // Three endpoints, and the probes of both hosts.
        ...['fdb', 'fdb', 'fdb', 'fdb', 'fdb'],
        // Bridge, VXLAN device, the ports of two endpoints, and both ends of the probe.
        ...['link', 'link', 'link', 'link', 'link', 'link'],
        // Three endpoints, and the probe of the other host.
        ...['neighbor', 'neighbor', 'neighbor', 'neighbor'],
      ],
      dropped: { networks: { web: 0 }, strangers: 0 },
    });
  });

  it('report the number of dropped frames in heartbeats and to Prometheus', () => {
    expect(observed['kept out']).toEqual({
      strangers: 1,
      metrics: [
        expect.stringMatching(/^skein_spoofed_frames\{network="web"\} [1-9]\d*$/),
        'skein_stranger_frames 1',
      ],
      elsewhere: null,
    });
  });

  it('program all networks except one that the kernel refuses, and report the reason', () => {
    const code = 'program_failed';
    const message = expect.stringMatching(/fd00:1::/);
    expect(observed['refused network']).toEqual({
      faults: [
        { vni: 101, code, message },
        { endpointId: 'id-refused', code, message },
      ],
      isSame: true,
      isKnown: true,
      hasRow: true,
    });
  });

  it('leave nothing of a removed network', () => {
    expect(observed['gone']).toEqual({
      namespaces: ['a', 'b', 'h1', 'h2', 'late', 'sk-h2-100'],
      a: false,
    });
  });

  it('stop without touching the kernel', () => {
    expect(observed['stopped']).toEqual({ code: 0, kept: true });
  });
});
