import { expect, it } from '@jest/globals';
import { portVerdicts } from './port-rules';

const port = { protocol: 'tcp', port: 8_080, targetPort: 80 } as const;

it.each([
  ['! -s 192.168.0.0/16 -i eth0 -m conntrack --ctstate NEW', true],
  ['-i eth0', true],
  ['-s 203.0.113.9/32', false],
  ['-m set --match-set banned src', false],
  ['-m conntrack --ctstate INVALID', false],
  ['-i eth0 -p tcp -m tcp --dport 25', false],
])('a rule of DOCKER-USER that drops %s is named for a published port: %s', (match, isNamed) => {
  const rule = `-A DOCKER-USER ${match} -j DROP`;
  const verdict = portVerdicts(['-A FORWARD -j DOCKER-USER', rule], 'SKEIN-FORWARD')(port);
  expect(verdict).toEqual({ isAccepted: false, ...(isNamed && { rule, isPartly: true }) });
});
