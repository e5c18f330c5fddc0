import { expect, it } from '@jest/globals';
import { PoliciesController } from '../controllers/policies.controller';
import { ServicesController } from '../controllers/services.controller';
import { errorsOf } from './openapi';
import { routesOf } from './route.decorator';

it('documents a failed If-Match for the reads that have an ETag, and for no other read', () => {
  const routes = [...routesOf(PoliciesController), ...routesOf(ServicesController)];
  const reads = routes.filter(({ method }) => method === 'GET');
  const mayFail = reads.filter((route) => errorsOf(route).includes('precondition_failed'));
  expect(reads.length).toBeGreaterThan(mayFail.length);
  expect(mayFail.map(({ operation }) => operation)).toEqual(['getPolicy', 'getService']);
});
