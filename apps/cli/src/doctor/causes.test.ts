import { stripVTControlCharacters } from 'node:util';
import { describe, expect, it } from '@jest/globals';
import { forTerminal } from '@skein/machine';
import { causeLines, causesOf, passedLines } from './causes';
import type { Finding } from './finding';

/** `host_off! h2` is a warning about h2. Without the mark, the finding is broken. */
function findingOf(text: string): Finding {
  const [name = '', ...hosts] = text.split(' ');
  const problem = name.replace('!', '');
  return {
    check: text,
    state: name.endsWith('!') ? 'warning' : 'broken',
    detail: 'bad',
    problem,
    hosts,
  };
}

const folded = (texts: readonly string[]): string[] =>
  causesOf(texts.map(findingOf)).map(
    ({ check, consequences }) => `${check} +${consequences.length}`,
  );

describe('the causes of findings', () => {
  it.each([
    [
      'a lost quorum explains the requests, its managers, and the paths to them',
      [
        'request_failed',
        'not_ready',
        'path_broken h1 h2',
        'host_off! h2',
        'host_off! h3',
        'quorum_lost h2 h3',
        'agent_cut_off h1',
      ],
      ['quorum_lost h2 h3 +6'],
    ],
    [
      'a lost quorum does not hide that the host runs from its saved state',
      ['quorum_lost h1', 'agent_cut_off h2', 'runs_from_saved_state!'],
      ['quorum_lost h1 +1', 'runs_from_saved_state! +0'],
    ],
    [
      'a host that is off explains no path between other hosts',
      ['path_broken h1 h3', 'path_broken h1 h2', 'host_off h2'],
      ['host_off h2 +1', 'path_broken h1 h3 +0'],
    ],
    [
      'a host that is off is no closed port',
      ['overlay_port_closed h1 h2', 'path_broken h1 h2', 'host_off h2'],
      ['host_off h2 +2'],
    ],
    [
      'two hosts that are off are two causes',
      ['host_off h2', 'host_off h3'],
      ['host_off h2 +0', 'host_off h3 +0'],
    ],
    [
      'two checks find the same port',
      ['overlay_port_closed h4', 'overlay_port_closed h1 h4'],
      ['overlay_port_closed h4 +1'],
    ],
    ['two checks find the same host', ['host_off! h2', 'host_off h2'], ['host_off! h2 +1']],
    [
      'a stopped agent explains its plugin, but not the gateway',
      ['gateway_silent', 'plugin_unavailable', 'agent_stopped h1'],
      ['agent_stopped h1 +1', 'gateway_silent +0'],
    ],
    [
      'a stopped manager explains its agent, and through it the plugin',
      ['plugin_unavailable', 'agent_stopped h1', 'gateway_silent', 'service_stopped! h1'],
      ['service_stopped! h1 +3'],
    ],
    [
      'a lost address explains why no manager answers',
      [
        'quorum_lost h1',
        'host_off! h1',
        'agent_cut_off h4',
        'tunnel_address_missing h4',
        'address_gone',
      ],
      ['address_gone +4'],
    ],
    [
      'a manager that was installed again may have left its old address',
      ['host_off! h4', 'not_promoted! h4'],
      ['not_promoted! h4 +1'],
    ],
    [
      'what is broken comes before a warning',
      ['host_off! h2', 'engine_silent'],
      ['engine_silent +0', 'host_off! h2 +0'],
    ],
  ])('%s', (_title, findings, causes) => {
    expect(folded(findings)).toEqual(causes);
  });

  it('are as bad as their worst consequence', () => {
    const stateOf = (...texts: string[]) => causesOf(texts.map(findingOf))[0]?.state;
    expect(stateOf('host_off! h2', 'manager_down! h2')).toBe('warning');
    expect(stateOf('host_off! h2', 'path_broken h1 h2')).toBe('broken');
  });

  it('include each finding without a problem, and none that is good', () => {
    const odd: Finding = { check: 'backups', state: 'warning', detail: 'none' };
    const findings = [odd, { ...odd, state: 'ok' } as const, findingOf('address_gone')];
    expect(causesOf(findings).map(({ check }) => check)).toEqual(['address_gone', 'backups']);
  });

  it('fold the paths of 5,000 hosts to one that is off', () => {
    const paths = Array.from({ length: 5_000 }, (_, at) => `path_broken w${at} h2`);
    expect(folded([...paths, 'host_off h2'])).toEqual(['host_off h2 +5000']);
  });
});

it('the report begins with the cause and its remedy, and has one line each for what follows and for what is well', () => {
  const remedy = [
    { action: 'boot', host: 'h2' },
    { action: 'run', command: 'skein doctor', host: 'h3' },
    { action: 'run', command: 'true' },
  ] as const;
  const findings: Finding[] = [
    { check: 'gateway', state: 'ok', detail: 'answers', url: 'https://h2:8480' },
    { check: 'agent', state: 'ok', detail: 'is up' },
    { check: 'hosts', state: 'ok', detail: 'some are up' },
    ...['ipam', 'hosts', 'hosts'].map((check) => ({ ...findingOf('request_failed'), check })),
    { ...findingOf('quorum_lost h2 h3'), check: 'managers', remedy },
  ];
  const lines = [...causesOf(findings).flatMap(causeLines), ...passedLines(findings)];
  const text = forTerminal(lines.join('\n'));
  expect(stripVTControlCharacters(text).split('\n')).toEqual([
    '✘ managers: bad',
    '  → start the machine h2',
    '  → run on h3: skein doctor',
    '  → run: true',
    '  This also affects: ipam, hosts',
    '✔ in order: gateway https://h2:8480, agent',
  ]);
});
