// Stands in for a view or a table while the cluster has no network.

import { Nothing } from './card';

/** `flags`: the options of a network that the view is about. */
export function NoNetworks({ flags }: { readonly flags?: string }) {
  return (
    <Nothing title="No networks">
      <code>skein network create web{flags && ` ${flags}`}</code> creates one
    </Nothing>
  );
}
