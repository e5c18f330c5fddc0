// The policy of a network, and who has talked to whom, as a picture and as a table.
// A refused flow can be allowed from both.

import type { FlowList } from '@skein/contracts';
import { coverageWarnings, verdictText } from '@skein/gateway-client';
import { flowKey, flowPortText, peerText, type Flow } from '@skein/share';
import { allowFlow, countAllFlows } from '../../actions/policy-actions';
import { Warnings } from '../../actions/policy-effects';
import { useLive, useSource } from '../../gateway/live-context';
import { usePolled, type Poll } from '../../gateway/use-polled';
import { flowTitle, isRefused, maxDrawnFlows, presentFlows } from '../../model/flow-map';
import { useActions } from '../../components/actions';
import { Card, Loading, Nothing } from '../../components/card';
import { useNetworkChoice } from '../../components/network-legend';
import { ViewWithoutNetworks } from '../../components/no-networks';
import { StateMark } from '../../components/state-mark';
import { FoundTable, RowButton } from '../../components/table';
import { useIsPhone } from '../../components/use-phone';
import { agoText, dateText, useNow } from '../../components/time';
import { FlowPicture } from './flow-picture';
import { PolicyCard } from './policy-card';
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
  const { ownNetworks } = useLive();
  const isPhone = useIsPhone();
  if (network === undefined) return <ViewWithoutNetworks title="Flows" flags="--policy audit" />;
  const allowing = (flow: Flow) => {
    const action = mayChange && isRefused(flow) ? allowFlow(client, network.name, flow) : undefined;
    return action && (() => open(action));
  };
  const flows = presentFlows(list?.flows ?? [], network.policy);
  const countsAllowed = list?.collected !== 'denied';
  const since = list?.since === undefined ? '' : `, since ${dateText(list.since)}`;
  return (
    <div className="grid">
      <PolicyCard key={network.id} network={network} choice={choice} />
      <Card className="wide" title="Flows" note={`of network ${network.name}${since}`}>
        {list === undefined && <Loading />}
        <Warnings texts={list ? coverageWarnings(list) : []} />
        {!countsAllowed && (
          <p className="button-row soft">
            Allowed connections pass without being counted.
            {mayChange && ownNetworks === undefined && (
              <button className="plain" onClick={() => open(countAllFlows(client, network.name))}>
                Count all flows
              </button>
            )}
          </p>
        )}
        {list && flows.length === 0 && <NoFlows list={list} />}
        {flows.length > 0 && !isPhone && (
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
        <Card className="wide found" title="All flows">
          <FlowTable flows={flows} allowing={allowing} countsAllowed={countsAllowed} />
        </Card>
      )}
      {dialog}
    </div>
  );
}

function NoFlows({ list }: { readonly list: FlowList }) {
  if (list.collected === 'all')
    return <Nothing title="No flows">no connection was seen yet</Nothing>;
  if (list.collected === 'denied') return <Nothing title="Nothing was denied" />;
  return <Nothing title="Flows are not collected">the policy audit collects them</Nothing>;
}

function FlowTable(props: Parameters<typeof FlowPicture>[0] & { readonly countsAllowed: boolean }) {
  const { flows, allowing, countsAllowed } = props;
  const isCounted = (flow: Flow): boolean => countsAllowed || isRefused(flow);
  const now = useNow();
  const verdict = (flow: Flow) => (
    <StateMark tone={isRefused(flow) ? 'bad' : 'good'}>{verdictText(flow)}</StateMark>
  );
  return (
    <FoundTable
      label="Flows"
      rows={flows}
      keyOf={flowKey}
      textsOf={(flow) => [
        peerText(flow.from),
        peerText(flow.to),
        flowTitle(flow),
        verdictText(flow),
      ]}
      columns={[
        { title: 'From', cell: ({ from }) => peerText(from) },
        { title: 'To', cell: ({ to }) => peerText(to) },
        { title: 'Port', look: 'mono', cell: flowPortText },
        { title: 'Verdict', cell: verdict },
        {
          title: 'Count',
          look: 'number',
          cell: (flow) => (isCounted(flow) ? flow.count : undefined),
        },
        {
          title: 'Last seen',
          look: 'number',
          cell: (flow) => (isCounted(flow) ? agoText(flow.lastAt, now) : 'not counted'),
        },
      ]}
      buttons={(flow) =>
        allowing(flow) && (
          <RowButton verb="Allow" subject={flowTitle(flow)} onClick={allowing(flow)} />
        )
      }
    />
  );
}
