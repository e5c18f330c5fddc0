// The cluster tells the URL of an alert only as its digest.

import { createHash } from 'node:crypto';

export const urlDigestOf = (url: string): string => createHash('sha256').update(url).digest('hex');
