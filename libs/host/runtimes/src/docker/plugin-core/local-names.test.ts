import { expect, it } from '@jest/globals';
import { localNames } from './local-names';

it('the names of a container contain its links, in each form that engines report', () => {
  expect(localNames('Shop_default', ['DB:Data', 'cache', '/api:/web/rest'])).toEqual({
    network: 'shop_default',
    links: [
      { alias: 'data', target: 'db' },
      { alias: 'cache', target: 'cache' },
      { alias: 'rest', target: 'api' },
    ],
  });
  expect(localNames('my network', [])?.network).toBeUndefined();
});
