// Tables without borders, not wider than the terminal. Columns that are too wide are truncated with `…`.

import { printableLine } from '@skein/machine';
import { colors } from './colors';
import { truncate, widthOf } from './text-width';

const gap = 2;
const minColumn = 6;

export type Cell = string | number | boolean | null | undefined;

/** `columns` is the width of the terminal. Undefined: no limit. */
export function table(
  head: readonly string[],
  rows: readonly (readonly Cell[])[],
  columns: number | undefined,
): string {
  const titles = head.map((title) => colors.bold(title.toUpperCase()));
  const lines = [titles, ...rows.map((row) => row.map(cellText))];
  const natural = head.map((_, index) =>
    lines.reduce((widest, line) => Math.max(widest, widthOf(line[index] ?? '')), 0),
  );
  const widths = fitWidths(
    natural,
    columns === undefined ? undefined : columns - gap * head.length,
  );
  const fitted = (text: string, index: number): string => {
    const width = widths[index] ?? widthOf(text);
    const shown = truncate(text, width);
    return shown + ' '.repeat(Math.max(0, width - widthOf(shown)) + gap);
  };
  return lines.map((line) => line.map(fitted).join('').trimEnd()).join('\n');
}

/** Narrows the widest columns first, but not below a readable width. */
export function fitWidths(natural: readonly number[], available: number | undefined): number[] {
  const widths = [...natural];
  if (available === undefined) return widths;
  const total = (): number => widths.reduce((sum, width) => sum + width, 0);
  while (total() > available) {
    const widest = Math.max(...widths);
    if (widest <= minColumn) break;
    widths[widths.indexOf(widest)] = widest - 1;
  }
  return widths;
}

/** Prints `name  value` lines. A list takes a line for each of its items. */
export function fields(pairs: readonly (readonly [string, Cell | readonly string[]])[]): string {
  const shown = pairs.filter(([, value]) => value !== undefined);
  const width = Math.max(...shown.map(([name]) => name.length));
  const linesOf = (value: Cell | readonly string[]): string =>
    [value]
      .flat()
      .map(cellText)
      .join('\n'.padEnd(width + gap + 1)) || '-';
  return shown
    .map(([name, value]) => `${colors.bold(name.padEnd(width))}  ${linesOf(value)}`)
    .join('\n');
}

export function time(ms: number | undefined): string | undefined {
  return ms === undefined ? undefined : new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}

/** A line feed in a name must not begin a line that looks like another row. */
function cellText(cell: Cell): string {
  if (cell === null || cell === undefined || cell === '') return '-';
  if (typeof cell === 'boolean') return cell ? 'yes' : 'no';
  return printableLine(String(cell));
}
