// A long table with a box to search it, which shows its first rows until the user asks for more.

import { useState, type ReactNode } from 'react';

const firstRows = 50;
const moreRows = 200;

export function FoundRows<Item>(props: {
  readonly items: readonly Item[];
  /** The texts in which to search. */
  readonly textsOf: (item: Item) => readonly string[];
  readonly placeholder: string;
  readonly children: (shown: readonly Item[]) => ReactNode;
}) {
  const { items, textsOf, placeholder, children } = props;
  const [typed, setTyped] = useState('');
  const [rows, setRows] = useState(firstRows);
  const wanted = typed.trim().toLowerCase();
  const found = items.filter((item) =>
    textsOf(item).some((text) => text.toLowerCase().includes(wanted)),
  );
  return (
    <>
      <label className="find">
        Find{' '}
        <input
          type="search"
          value={typed}
          placeholder={placeholder}
          onChange={({ target }) => setTyped(target.value)}
        />{' '}
        <span className="soft">
          {found.length} of {items.length}
        </span>
      </label>
      {children(found.slice(0, rows))}
      {found.length > rows ? (
        <button className="plain" onClick={() => setRows(rows + moreRows)}>
          Show more
        </button>
      ) : null}
    </>
  );
}
