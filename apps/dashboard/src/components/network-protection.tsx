// The policy and the encryption of a network in one cell, as a link to its rules.

import type { Network } from '../model/world';

export function NetworkProtection({ network }: { readonly network: Network }) {
  const { name, policy = 'allow', encrypted } = network;
  return (
    <span>
      <a href={`#/flows/${name}`}>
        {policy}
        <span className="unseen">: the rules of {name}</span>
      </a>{' '}
      <span className="tag">{encrypted ? 'encrypted' : 'not encrypted'}</span>
    </span>
  );
}
