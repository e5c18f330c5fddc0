// The time limit of each system test and hook. It only ends one that hangs: a test never passes or fails by its speed.

import { jest } from '@jest/globals';

jest.setTimeout(360_000);
