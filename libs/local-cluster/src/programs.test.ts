import { describe, expect, it } from '@jest/globals';
import { searchPath } from './programs';

describe('the search path for programs of a local cluster', () => {
  it('contains the folders of ip and bridge even if the user’s PATH does not', () => {
    const folders = searchPath('/clone', '/usr/local/bin:/usr/bin:/bin').split(':');
    expect(folders.slice(0, 3)).toEqual(['/usr/local/bin', '/usr/bin', '/bin']);
    expect(folders).toContain('/usr/sbin');
    expect(folders).toContain('/clone/.skein/tools/iproute2');
    expect(new Set(folders).size).toBe(folders.length);
  });
});
