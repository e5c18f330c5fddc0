import { expect, it } from '@jest/globals';
import { SkeinError } from '@skein/contracts';
import { sendWhatFits } from './describe-endpoint';

const unnamed = {
  sandbox: { netns: '/run/netns/a' },
};
const named = { ...unnamed, name: 'api-1' };

it.each([
  ['service', named],
  ['name', unnamed],
])(
  'commits the rest if the %s gets no service address, and returns the refusal',
  async (field, rest) => {
    const committed: object[] = [];
    const request = async (body: object) => {
      if (field in body) throw new SkeinError('pool_exhausted', 'simulated');
      committed.push(body);
    };
    const { shortage } = await sendWhatFits({ ...named, service: 'api' }, request);
    expect(shortage).toMatchObject({ code: 'pool_exhausted' });
    expect(committed).toEqual([rest]);
  },
);
