import { describe, expect, it } from '@jest/globals';
import { onBehalfOf } from './request-context';

describe('a message for several requests', () => {
  it('has the id of the first, and lists the others once', () => {
    expect(onBehalfOf(['a', 'b', undefined, 'a', 'c'])).toEqual({
      requestId: 'a',
      alsoFor: ['b', 'c'],
    });
    expect(onBehalfOf(['a'])).toEqual({ requestId: 'a' });
    expect(onBehalfOf([undefined])).toEqual({ requestId: undefined });
  });

  it('lists only as many ids as fit into the header', () => {
    const many = Array.from({ length: 500 }, (_, at) => `a-request-with-a-long-id-${at}`);
    const { alsoFor = [] } = onBehalfOf(many);
    expect(alsoFor.length).toBeGreaterThan(15);
    expect(alsoFor.join(' ').length).toBeLessThan(700);
  });
});
