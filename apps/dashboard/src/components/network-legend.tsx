// The networks with their colours, as buttons to select one.

import { useLive } from '../gateway/live-context';
import { networkColors } from '../model/palette';
import { byName, type Network } from '../model/world';
import { useSelection } from './selection';

/** For views that always show one network, by default the first one. `choice` has the buttons. */
export function useNetworkChoice(onChange: () => void) {
  const { world } = useLive();
  const { networkId, chooseNetwork } = useSelection();
  const networks = byName(world.networks.values());
  const network = world.networks.get(networkId ?? '') ?? networks[0];
  const choose = (id: string | undefined) => {
    chooseNetwork(id ?? network?.id);
    onChange();
  };
  return {
    network,
    choice: <NetworkLegend networks={networks} focus={network?.id} onFocus={choose} />,
  };
}

export function NetworkLegend(props: {
  readonly networks: readonly Network[];
  readonly focus: string | undefined;
  readonly onFocus: (networkId: string | undefined) => void;
}) {
  const { networks, focus, onFocus } = props;
  const colors = networkColors(networks);
  return (
    <div className="networks" role="group" aria-label="Networks">
      {networks.map(({ id, name }) => (
        <button
          key={id}
          aria-pressed={focus === id}
          onClick={() => onFocus(focus === id ? undefined : id)}
        >
          <i style={{ background: `var(--${colors.get(id)})` }} />
          {name}
        </button>
      ))}
    </div>
  );
}
