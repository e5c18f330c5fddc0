// The networks with their colours, as buttons to select one.

import { useLive } from '../gateway/live-context';
import { networkColors } from '../model/palette';
import { endpointTexts, search } from '../model/search';
import { byName, type Network } from '../model/world';
import { useSelection } from './selection';

/** With more networks, a menu stands in for the buttons. */
const mostButtons = 12;

/** For views that always show one network, by default the first one. `choice` has the buttons. */
export function useNetworkChoice(onChange: () => void) {
  const { world } = useLive();
  const { networkId, chooseNetwork, words } = useSelection();
  const networks = byName(world.networks.values());
  const network = world.networks.get(networkId ?? '') ?? networks[0];
  const choose = (id: string | undefined) => {
    chooseNetwork(id ?? network?.id);
    onChange();
  };
  // The search covers all networks, so it offers those in which it finds something.
  const found =
    words.length === 0
      ? []
      : search([...world.endpoints.values()], words, (one) => endpointTexts(world, one));
  const ids = new Set(found.map((endpoint) => endpoint.networkId));
  const others = [...ids].flatMap((id) =>
    id === network?.id ? [] : (world.networks.get(id) ?? []),
  );
  return {
    network,
    choice: (
      <>
        <NetworkLegend networks={networks} focus={network?.id} onFocus={choose} />
        {others.length > 0 && (
          <p className="networks elsewhere">
            Also found in:
            {others.slice(0, mostButtons).map(({ id, name }) => (
              <button key={id} onClick={() => choose(id)}>
                {name}
              </button>
            ))}
          </p>
        )}
      </>
    ),
  };
}

export function NetworkLegend(props: {
  readonly networks: readonly Network[];
  readonly focus: string | undefined;
  readonly onFocus: (networkId: string | undefined) => void;
}) {
  const { networks, focus, onFocus } = props;
  if (networks.length > mostButtons)
    return (
      <label className="networks">
        <span className="unseen">Network</span>
        <select value={focus ?? ''} onChange={({ target }) => onFocus(target.value || undefined)}>
          <option value="">Select a network</option>
          {networks.map(({ id, name }) => (
            <option key={id} value={id}>
              {name}
            </option>
          ))}
        </select>
      </label>
    );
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
