// Stands in for a view or a table while the cluster has no network.

import { Card, Nothing } from './card';

/** `flags`: the options of a network that the view is about. */
export function NoNetworks({ flags }: { readonly flags?: string }) {
  return (
    <Nothing title="No networks">
      <code>skein network create web{flags && ` ${flags}`}</code> creates one
    </Nothing>
  );
}

/** Stands in for a whole view. */
export function ViewWithoutNetworks(props: { readonly title: string; readonly flags?: string }) {
  return (
    <Card title={props.title}>
      <NoNetworks flags={props.flags} />
    </Card>
  );
}
