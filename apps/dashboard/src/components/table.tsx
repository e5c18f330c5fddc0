// The frame of every table. It scrolls separately from the page, also by keyboard, so that wide tables work on phones.

import type { ComponentProps, ReactNode } from 'react';
import { FoundRows } from './found-rows';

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

export interface Column<Row> {
  readonly title: string;
  /** A dash stands for `undefined`. */
  readonly cell: (row: Row) => ReactNode;
  /** The CSS classes of its cells. */
  readonly look?: string;
  readonly tooltip?: string;
}

interface ListProps<Row> extends Omit<TableProps, 'children'> {
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  /** The first one names the row. */
  readonly columns: readonly Column<Row>[];
  /** The buttons of a row. Without them, the table has no column for buttons. */
  readonly buttons?: false | ((row: Row) => ReactNode);
  /** The name of an attribute that gives each row its key. */
  readonly keyAttribute?: `data-${string}`;
}

/** The classes that lay out a whole column, with its heading. */
const layoutOf = (look?: string) => look?.match(/number|spare/g)?.join(' ');

/** A table with a row for each item. */
export function ListTable<Row>(props: ListProps<Row>) {
  const { rows, keyOf, columns, buttons, keyAttribute, ...frame } = props;
  const [first, ...others] = columns;
  return (
    <Table {...frame} className={`list ${frame.className ?? ''}`}>
      <thead>
        <tr>
          {columns.map(({ title, look }) => (
            <th key={title} scope="col" className={layoutOf(look)}>
              {title}
            </th>
          ))}
          {buttons && (
            <th scope="col">
              <span className="unseen">Actions</span>
            </th>
          )}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={keyOf(row)} {...(keyAttribute && { [keyAttribute]: keyOf(row) })}>
            <th scope="row">{first?.cell(row)}</th>
            {others.map(({ title, cell, look, tooltip }) => (
              <td key={title} className={look} title={tooltip} data-title={title}>
                {cell(row) ?? '–'}
              </td>
            ))}
            {buttons && <td className="number buttons">{buttons(row)}</td>}
          </tr>
        ))}
      </tbody>
    </Table>
  );
}

/** A `ListTable` of the rows in whose texts the search finds its words. */
export function FoundTable<Row>(props: ListProps<Row> & { textsOf: (row: Row) => string[] }) {
  const { rows, textsOf, ...table } = props;
  return (
    <FoundRows items={rows} textsOf={textsOf}>
      {(shown) => <ListTable {...table} rows={shown} />}
    </FoundRows>
  );
}

/** Only screen readers get `subject`, since others see the row. */
export function RowButton(props: { verb: string; subject: string } & ComponentProps<'button'>) {
  const { verb, subject, ...button } = props;
  return (
    <button className="plain" {...button}>
      {verb}
      <span className="unseen"> {subject}</span>
    </button>
  );
}
