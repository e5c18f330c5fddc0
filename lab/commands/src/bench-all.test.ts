import { describe, expect, it } from '@jest/globals';
import type { AllReport, GoalRow } from '@skein/bench';
import { withTable } from './bench-all';

const row: GoalRow = {
  group: 'store',
  figure: 'puts-1',
  measure: 'p50',
  title: 'put',
  unit: 'ms',
  skein: { median: 1, least: 1, most: 3 },
  peer: { median: 2, least: 1, most: 3 },
  peerName: 'etcd',
  ratio: 0.5,
  ratioError: null,
  goal: '≤ 1×',
  met: true,
  notMeasured: null,
};
const report: AllReport = {
  what: 'all',
  engine: null,
  quick: false,
  seconds: 1,
  processes: [],
  build: { version: '1.0.0', commit: 'abc1234', modified: false },
  machine: {
    processors: 2,
    processor: 'EPYC',
    memoryMib: 1_024,
    kernel: '6.1',
    flushUs: 100,
    node: '20.20.0',
    natsServer: '2.9.10',
    etcd: null,
  },
  rows: [row, { ...row, peer: null, ratio: null, met: null, notMeasured: 'not\nfound' }],
};

describe('withTable', () => {
  it('replaces only the text between the markers', () => {
    const page = 'above\n<!-- bench all: start -->\nold\n<!-- bench all: end -->\nbelow';
    expect(withTable(page, report).split(/\n+/)).toEqual([
      'above',
      '<!-- bench all: start -->',
      '| measurement | Skein | compared with | ratio |',
      '|---|---:|---:|---:|',
      '| put | 1.00 ms | etcd 2.00 ms | 0.50× |',
      '| put | 1.00 ms | etcd not measured: not found |  |',
      expect.stringContaining('of Skein 1.0.0, on 2 × EPYC'),
      '<!-- bench all: end -->',
      'below',
    ]);
  });

  it('gives each path of installed hosts one row', () => {
    const rows = [
      { ...row, group: 'installed', figure: 'tcp-hosts', measure: 'TCP', title: 'hosts' },
      { ...row, group: 'installed', figure: 'tcp-hosts', measure: 'iperf3', title: 'again' },
      { ...row, group: 'installed', figure: 'tcp-mapped', measure: 'iperf3', title: 'port' },
      { ...row, group: 'swarm', figure: 'udp', title: 'local' },
    ] as const;
    const page = withTable('<!-- bench all: start --><!-- bench all: end -->', { ...report, rows });
    expect(page.match(/^\| \w+/gm)).toEqual(['| measurement', '| hosts', '| port']);
  });

  it('refuses a page without markers', () => {
    expect(() => withTable('# Performance', report)).toThrow('The page needs the lines');
  });
});
