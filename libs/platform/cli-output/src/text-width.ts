// The width of text in a terminal, where colors take no column and many characters take two.

import stringWidth from 'fast-string-width';

const color = /\x1b\[[0-9;]*m/g;
const colorOrCharacter = new RegExp(`${color.source}|.`, 'gsu');

export const widthOf = (text: string): number => stringWidth(text.replace(color, ''));

/** Text that is wider than `width` ends with `…`. Its colors still end. */
export function truncate(text: string, width: number): string {
  if (widthOf(text) <= width) return text;
  let room = width - 1;
  const parts = text.matchAll(colorOrCharacter);
  for (const { 0: part, index } of parts) {
    room -= widthOf(part);
    if (room < 0)
      return `${text.slice(0, index)}${text.slice(index).match(color)?.join('') ?? ''}…`;
  }
  return text;
}
