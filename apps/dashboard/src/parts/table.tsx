// The frame of every table. It scrolls separately from the page, also by keyboard, so that wide tables work on phones.

import type { ReactNode } from 'react';

interface TableProps {
  readonly label: string;
  /** The table may take up much of the page's height before it scrolls. */
  readonly isTall?: boolean;
  readonly className?: string;
  readonly children: ReactNode;
}

export function Table({ label, isTall = false, className, children }: TableProps) {
  return (
    <div
      className={isTall ? 'scroll tall' : 'scroll'}
      tabIndex={0}
      role="region"
      aria-label={`${label}, table`}
    >
      <table className={className}>{children}</table>
    </div>
  );
}

interface HeadingsProps {
  /** A title, or a title with the CSS classes of its column. */
  readonly columns: readonly (string | readonly [title: string, className: string])[];
  /** Adds the heading of the column with buttons. */
  readonly hasActions: boolean;
}

export function Headings({ columns, hasActions }: HeadingsProps) {
  return (
    <thead>
      <tr>
        {columns.map((column) => {
          const [title, className] = typeof column === 'string' ? [column] : column;
          return (
            <th key={title} scope="col" className={className}>
              {title}
            </th>
          );
        })}
        {hasActions ? (
          <th scope="col">
            <span className="unseen">Actions</span>
          </th>
        ) : null}
      </tr>
    </thead>
  );
}

export const numeric = (...titles: string[]) => titles.map((title) => [title, 'number'] as const);
