// Lists names in a sentence, and only the first ones of a long list.

import { listed } from '@skein/basics';

export const namesText = (names: readonly string[]): string => listed(names, 12);
