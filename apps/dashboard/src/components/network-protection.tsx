// The policy and the encryption of a network in one cell, as a link to its rules.

import type { Network } from '../model/world';
import { useSelection } from './selection';

export function NetworkProtection({ network }: { readonly network: Network }) {
  const { chooseNetwork } = useSelection();
  const { id, name, policy = 'allow', encrypted } = network;
  return (
    <span>
      <a href="#/flows" onClick={() => chooseNetwork(id)}>
        {policy}
        <span className="unseen">: the rules of {name}</span>
      </a>{' '}
      <span className="tag">{encrypted ? 'encrypted' : 'not encrypted'}</span>
    </span>
  );
}
