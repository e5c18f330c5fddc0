// What a change of rules would do to the recent flows, as a dry run has found it.

import type { changePolicyContract, ReplyOf } from '@skein/contracts';
import { coverageWarnings, unmatchedText } from '@skein/gateway-client';
import { ruleLine, type Flow } from '@skein/share';
import { StateLine } from '../components/state-mark';
import { flowTitle } from '../model/flow-map';
import { withShortProjects } from '../model/names-text';

export function Effects(
  changed: ReplyOf<typeof changePolicyContract> & { readonly notes?: string[] },
) {
  const { policy, opened = [], cut = [], refused, unmatched, rule, notes = [] } = changed;
  const [opens, cuts] =
    policy === 'deny' ? ['Opens', 'Cuts'] : ['Under deny, opens', 'Under deny, cuts'];
  const isPartial = refused?.collected === 'denied' && changed.removed.length > 0;
  const warnings = [
    ...notes,
    ...unmatched.map(unmatchedText),
    ...(isPartial
      ? ['Allowed connections are known only while they are open, so this may cut others too']
      : []),
    ...(refused ? coverageWarnings(refused) : []),
  ];
  return (
    <>
      {rule && <p className="mono">{withShortProjects(ruleLine(rule))}</p>}
      {opened.length + cut.length === 0 && <p>No flow that was seen lately is cut or opened.</p>}
      <FlowLines title={opens} flows={opened} />
      <FlowLines title={cuts} flows={cut} />
      <Warnings texts={warnings} />
    </>
  );
}

export function FlowLines(props: {
  readonly title: string;
  readonly flows: readonly Flow[];
  readonly none?: string;
}) {
  const { title, flows, none } = props;
  const lines = [...new Set(flows.map(flowTitle))];
  if (lines.length === 0) return <p>{none}</p>;
  return (
    <>
      <p>
        <b>
          {title} {lines.length === 1 ? '1 flow' : `${lines.length} flows`}:
        </b>
      </p>
      <ul className="flow-lines" aria-label={title} tabIndex={0}>
        {lines.map((line) => (
          <li key={line}>{line}</li>
        ))}
      </ul>
    </>
  );
}

export function Warnings({ texts }: { readonly texts: readonly string[] }) {
  return texts.map((text) => (
    <StateLine key={text} tone="warn">
      {withShortProjects(text)}
    </StateLine>
  ));
}
