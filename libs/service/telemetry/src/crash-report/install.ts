// tools/build.mjs makes this run first in each program. Services later replace it by a report to their log.

import { inspect } from 'node:util';
import { stderr } from '@skein/machine';
import { endOnCrash } from './crash';

endOnCrash((thrown) => stderr.line(inspect(thrown)));
