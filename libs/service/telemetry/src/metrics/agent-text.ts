// Filters the metrics that an agent has sent. A host is not trusted: with a series such as `skein_raft_has_leader` it could raise or
// silence the alerts of the whole cluster.

import { catalog, type MetricEntry } from './catalog';

const entries: readonly MetricEntry[] = Object.values(catalog);
const agentNames = new Set(
  entries
    .filter(({ services }) => services.includes('host-agent'))
    .flatMap(({ name, type }) =>
      type === 'gauge' ? [name] : ['', '_bucket', '_sum', '_count'].map((end) => name + end),
    ),
);

/** Longer lines are dropped before a pattern reads them. */
const maxLineLength = 1_024;
const label = String.raw`[a-z]\w*="(?:[^"\\]|\\["\\n])*"`;
/** Without a timestamp, and without a name among the labels. */
const sampleLine = new RegExp(String.raw`^(\w+)(?:\{${label}(?:,${label})*\})? [\w.+-]+$`);
const commentLine = /^# (?:HELP|TYPE) (\w+) .*$/;

function isAgentLine(line: string): boolean {
  if (line.length > maxLineLength) return false;
  const [, name = ''] = sampleLine.exec(line) ?? commentLine.exec(line) ?? [];
  return agentNames.has(name) || /^(process|nodejs)_/.test(name);
}

/** Keeps only the lines of metrics that an agent has. */
export function onlyAgentMetrics(text: string): string {
  return `${text.split('\n').filter(isAgentLine).join('\n')}\n`;
}
