// The colors of commands. Only these pass the writer: it shows any other escape sequence as text.

import { styleText } from 'node:util';
import { forTerminal, trusted } from '@skein/machine';

type Style = (text: string) => string;

/** `styleText` leaves colors out unless the output is a terminal, or FORCE_COLOR asks for them. */
export function createColors(isWanted: boolean = true) {
  // Node would let FORCE_COLOR win over NO_COLOR.
  const isRefused = process.argv.includes('--no-color') || Boolean(process.env['NO_COLOR']);
  const style = (format: Parameters<typeof styleText>[0]): Style => {
    const chosen = isWanted && !isRefused ? format : [];
    return (text) => trusted(styleText(chosen, forTerminal(text)));
  };
  return {
    bold: style('bold'),
    dim: style('dim'),
    red: style('red'),
    green: style('green'),
    yellow: style('yellow'),
    cyan: style('cyan'),
    whiteOnBlack: style(['bgBlack', 'whiteBright']),
  };
}

export const colors = createColors();
