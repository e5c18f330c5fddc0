import { expect, it } from '@jest/globals';
import { demandSize } from './limits';
import { anonymous } from '../access/tokens';

it('limits a caller without a token to 32 KiB, and does not blame a token', () => {
  const caller = anonymous('192.0.2.1');
  expect(() => demandSize(caller, 32_768)).not.toThrow();
  expect(() => demandSize(caller, 32_769)).toThrow('this address is limited to 32768');
});
