// The rows of a long list that the search finds. Shows the first ones until the user asks for more.

import { useState, type ReactNode } from 'react';
import { useFound } from './selection';

const firstRows = 50;
const moreRows = 200;

export function FoundRows<Item>(props: {
  readonly items: readonly Item[];
  /** The texts in which to search. */
  readonly textsOf: (item: Item) => readonly string[];
  readonly children: (shown: readonly Item[]) => ReactNode;
}) {
  const { items, textsOf, children } = props;
  const [rows, setRows] = useState(firstRows);
  const found = useFound(items, textsOf);
  return (
    <>
      <p className="soft">
        {found.length} of {items.length}
      </p>
      {children(found.slice(0, rows))}
      {found.length > rows ? (
        <button className="plain" onClick={() => setRows(rows + moreRows)}>
          Show more
        </button>
      ) : null}
    </>
  );
}
