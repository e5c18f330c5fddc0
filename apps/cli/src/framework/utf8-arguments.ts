// Node replaces invalid bytes in arguments, such as those of a Latin-1 terminal. Names and values would be stored that way.

import { isUtf8 } from 'node:buffer';
import { readBytes } from '@skein/machine';
import { RefusedOption } from '../output/usage';

export function demandUtf8Arguments(): void {
  const replaced = process.argv.slice(2).find((word) => word.includes('\ufffd'));
  if (replaced === undefined || isUtf8(readBytes('/proc/self/cmdline'))) return;
  const message = `Argument '${replaced}' is not UTF-8; set the terminal or script to UTF-8`;
  throw new RefusedOption('arguments', message);
}
