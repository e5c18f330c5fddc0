// The colors of commands. Only these pass the writer: it shows any other escape sequence as text.

import { forTerminal, trusted } from '@skein/machine';
import pc from 'picocolors';

type Style = (text: string) => string;

function passing(style: Style): Style {
  return (text) => trusted(style(forTerminal(text)));
}

export function createColors(isWanted: boolean = true) {
  const { bold, dim, red, green, yellow, cyan, whiteBright, bgBlack } = pc.createColors(
    isWanted && !!pc.isColorSupported,
  );
  return {
    bold: passing(bold),
    dim: passing(dim),
    red: passing(red),
    green: passing(green),
    yellow: passing(yellow),
    cyan: passing(cyan),
    whiteOnBlack: passing((text) => bgBlack(whiteBright(text))),
  };
}

export const colors = createColors();
