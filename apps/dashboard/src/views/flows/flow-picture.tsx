// The picture of a network's flows. A click on a refused one allows it; the table beside it does the same for the keyboard.

import { verdictText } from '@skein/gateway-client';
import { peerText, type Flow } from '@skein/share';
import { flowMapOf, flowTitle, isRefused, rowHeight, type Box } from '../../model/flow-map';

const width = 760;
const boxWidth = 220;
const maxCharacters = 26;
const [start, end] = [boxWidth, width - boxWidth];

export function FlowPicture(props: {
  readonly flows: readonly Flow[];
  /** Undefined for a flow that can't be allowed. */
  readonly allowing: (flow: Flow) => (() => void) | undefined;
}) {
  const { clients, servers, lines, height } = flowMapOf(props.flows);
  const refused = lines.filter(({ flow }) => isRefused(flow)).length;
  return (
    <div className="scroll" tabIndex={0} role="region" aria-label="Flows, picture">
      <svg
        className="flow-map"
        viewBox={`-1 0 ${width + 2} ${height}`}
        role="img"
        aria-label={`${lines.length} flows from clients to servers; no rule allows ${refused}`}
      >
        {lines.map(({ key, flow, fromY, toY }) => {
          const curve = `M${start} ${fromY}C${width / 2} ${fromY} ${width / 2} ${toY} ${end - 8} ${toY}`;
          const allow = props.allowing(flow);
          const classes = ['flow', isRefused(flow) && `refused ${flow.verdict}`, allow && 'click'];
          return (
            <g key={key} className={classes.filter(Boolean).join(' ')} onClick={allow}>
              <title>{`${flowTitle(flow)}: ${verdictText(flow)}`}</title>
              <path className="reach" d={curve} />
              <path className="line" d={curve} />
              <path className="head" d={`M${end} ${toY}l-9 -4.5v9z`} />
            </g>
          );
        })}
        {clients.map((box) => (
          <PeerBox key={box.key} box={box} left={0} />
        ))}
        {servers.map((box) => (
          <PeerBox key={box.key} box={box} left={end} />
        ))}
      </svg>
    </div>
  );
}

function PeerBox({ box, left }: { readonly box: Box; readonly left: number }) {
  const name = peerText(box.peer);
  return (
    <g className={`peer ${box.peer.kind}`} transform={`translate(${left} ${box.top})`}>
      <title>{name}</title>
      <rect width={boxWidth} height={box.height} rx={8} />
      <text className="name" x={10} y={rowHeight / 2}>
        {name.length > maxCharacters ? `${name.slice(0, maxCharacters - 1)}…` : name}
      </text>
      {box.ports.map((port, at) => (
        <text key={port} className="port" x={10} y={(at + 1.5) * rowHeight}>
          {port}
        </text>
      ))}
    </g>
  );
}
