// Who has talked to whom in a network, as a picture and as a table. A refused flow can be allowed from both.

import type { FlowList } from '@skein/contracts';
import { coverageWarnings, verdictText } from '@skein/gateway-client';
import { flowKey, flowPortText, peerText, type Flow } from '@skein/share';
import { allowFlow } from '../../actions/policy-actions';
import { useSource } from '../../gateway/live-context';
import { usePolled, type Poll } from '../../gateway/use-polled';
import { isRefused, maxDrawnFlows } from '../../model/flow-map';
import { Permitted, useActions } from '../../components/actions';
import { Card, Loading, Nothing } from '../../components/card';
import { useNetworkChoice } from '../../components/network-legend';
import { ViewWithoutNetworks } from '../../components/no-networks';
import { StateLine, StateMark } from '../../components/state-mark';
import { FoundTable, RowButton } from '../../components/table';
import { agoText, dateText, useNow } from '../../components/time';
import { FlowPicture, flowTitle } from './flow-picture';
import '../../style/topology.css';
import '../../style/flows.css';

const poll: Poll<FlowList> = {
  read: (client, network) => client.ask('/v1/networks/{network}/flows', { network }),
  everyMs: (last) => 2_000 + (last?.flows.length ?? 0) * 2,
};

export default function FlowsView() {
  const { client } = useSource();
  const { mayChange, open, dialog } = useActions();
  const { network, choice } = useNetworkChoice(() => undefined);
  const list = usePolled(network?.id, poll);
  if (network === undefined) return <ViewWithoutNetworks title="Flows" flags="--policy audit" />;
  const allowing = (flow: Flow) => {
    const action = mayChange && isRefused(flow) ? allowFlow(client, network.name, flow) : undefined;
    return action && (() => open(action));
  };
  const flows = list?.flows ?? [];
  const since = list?.since === undefined ? '' : `, since ${dateText(list.since)}`;
  return (
    <div className="grid">
      <Card className="wide" title="Flows" note={`of network ${network.name}${since}`}>
        {choice}
        {list === undefined && <Loading />}
        {list &&
          coverageWarnings(list).map((warning) => (
            <StateLine key={warning} tone="warn">
              {warning}
            </StateLine>
          ))}
        {list && flows.length === 0 && <NoFlows list={list} network={network.name} />}
        {flows.length > 0 && (
          <>
            <FlowPicture flows={flows} allowing={allowing} />
            <p className="soft">
              Clients are on the left. Red: denied. Red dashes: would be denied.
              {mayChange && ' Select a red line to allow it.'}
              {flows.length > maxDrawnFlows && ` ${maxDrawnFlows} of ${flows.length} are drawn.`}
            </p>
          </>
        )}
      </Card>
      {flows.length > 0 && (
        <Card className="wide found" title="All flows" end={<Permitted />}>
          <FlowTable flows={flows} allowing={allowing} />
        </Card>
      )}
      {dialog}
    </div>
  );
}

function NoFlows({ list, network }: { readonly list: FlowList; readonly network: string }) {
  if (list.collected === 'all')
    return <Nothing title="No flows">no connection was seen yet</Nothing>;
  return (
    <Nothing title={list.collected === 'none' ? 'Flows are not collected' : 'Nothing was denied'}>
      <code>skein network update {network} --flows</code> collects all flows
    </Nothing>
  );
}

function FlowTable({ flows, allowing }: Parameters<typeof FlowPicture>[0]) {
  const now = useNow();
  const verdict = (flow: Flow) => (
    <StateMark tone={isRefused(flow) ? 'bad' : 'good'}>{verdictText(flow)}</StateMark>
  );
  return (
    <FoundTable
      label="Flows"
      rows={flows}
      keyOf={flowKey}
      textsOf={(flow) => [flowTitle(flow), verdictText(flow)]}
      columns={[
        { title: 'From', cell: ({ from }) => peerText(from) },
        { title: 'To', cell: ({ to }) => peerText(to) },
        { title: 'Port', look: 'mono', cell: flowPortText },
        { title: 'Verdict', cell: verdict },
        { title: 'Count', look: 'number', cell: ({ count }) => count },
        { title: 'Last seen', look: 'number', cell: ({ lastAt }) => agoText(lastAt, now) },
      ]}
      buttons={(flow) =>
        allowing(flow) && (
          <RowButton verb="Allow" subject={flowTitle(flow)} onClick={allowing(flow)} />
        )
      }
    />
  );
}
