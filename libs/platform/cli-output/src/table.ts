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
  const lines = [titles, ...rows.flatMap(linesOf)];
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

/** A row takes as many lines as its highest cell. */
function linesOf(row: readonly Cell[]): string[][] {
  const cells = row.map((cell) => cellText(cell).split('\n').map(printableLine));
  const length = Math.max(...cells.map((lines) => lines.length));
  return Array.from({ length }, (_, at) => cells.map((lines) => lines[at] ?? ''));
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

/** Prints `name  value` lines. */
export function fields(pairs: readonly (readonly [string, Cell])[]): string {
  const shown = pairs.filter(([, value]) => value !== undefined);
  const width = Math.max(...shown.map(([name]) => name.length));
  return shown
    .map(([name, value]) => `${colors.bold(name.padEnd(width))}  ${cellText(value)}`)
    .join('\n');
}

export function time(ms: number | undefined): string | undefined {
  return ms === undefined ? undefined : new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}

function cellText(cell: Cell): string {
  if (cell === null || cell === undefined || cell === '') return '-';
  if (typeof cell === 'boolean') return cell ? 'yes' : 'no';
  return String(cell);
}
