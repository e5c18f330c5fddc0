// The route of `skein join`. Its caller has a join token in place of a bearer token.

import { createSocket } from 'node:dgram';
import type { Socket } from 'node:net';
import { Inject } from '@nestjs/common';
import {
  checkJoinContract,
  enrolmentReplySchema,
  enrolmentRequestSchema,
  portProbeText,
} from '@skein/contracts';
import { EnrolmentFile } from '../access/enrolment-file';
import type { Body, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';

@ApiController('hosts')
export class EnrolmentsController {
  constructor(@Inject(EnrolmentFile) private readonly file: EnrolmentFile) {}

  @Route('POST', '/v1/enrolments', {
    summary: 'Checks a join token, and returns what a new host needs to join. Changes nothing.',
    role: 'none',
    body: enrolmentRequestSchema,
    bodyExample: {
      token: 'skein-join-4kz0w1qd-x3yL0Qk2fO8m7y0bq9h5wJz1rVt4uXn6pKc2sDa8eG0',
      host: 'h4',
      vtep: '192.0.2.4',
    },
    returns: 'The managers, the certificate of the cluster, and the keys that all hosts have.',
    reply: enrolmentReplySchema,
    example: {
      clusterId: '3f9a51c07be2',
      managers: [{ id: 'h1', address: '192.0.2.1' }],
      ports: { nats: 4_222, routes: 6_222, gateway: 8_480, gossip: 7_946, vxlan: 4_789 },
      ca: '-----BEGIN CERTIFICATE-----…',
      joinCredentials: '-----BEGIN NATS USER JWT-----…',
      gossipKeys: ['…'],
      peers: [{ host: 'h1', gossip: '192.0.2.1:7946' }],
      overlaps: [],
    },
    errors: [
      ...(['joining_disabled', 'join_token_malformed', 'join_token_unknown'] as const),
      ...(['join_token_expired', 'join_token_used_up', 'join_token_revoked'] as const),
      ...(['join_token_for_other_host', 'host_already_joined'] as const),
      ...(['host_conflict', 'host_removed'] as const),
    ],
    isUnkeyed: true,
  })
  async enrol({ body }: Body<typeof enrolmentRequestSchema>, { ask, request }: RouteContext) {
    const { probePorts = [], ...asked } = body;
    const enrolment = this.file.read();
    const seenAddress = request.socket.remoteAddress;
    const publicAddress = seenAddress === asked.vtep ? undefined : seenAddress;
    const checked = await ask(checkJoinContract, { ...asked, publicAddress });
    const unprobedPorts = await probe(request.socket, probePorts);
    return { ...enrolment, ...checked, unprobedPorts, seenAddress };
  }
}

/** Only to the address that the request came from, so that nobody can aim the datagrams at another machine. Returns the ports that it could not send to. */
async function probe({ remoteAddress = '', localAddress = '' }: Socket, ports: readonly number[]) {
  if (ports.length === 0) return [];
  const socket = createSocket(localAddress.includes(':') ? 'udp6' : 'udp4');
  const send = (port: number): Promise<number[]> =>
    new Promise((done) =>
      socket.send(portProbeText, port, remoteAddress, (error) => done(error ? [port] : [])),
    );
  const unsent = await new Promise<readonly (number | number[])[]>((resolve) => {
    socket.on('error', () => resolve(ports));
    socket.bind({ address: localAddress }, () => resolve(Promise.all(ports.map(send))));
  });
  socket.close();
  return unsent.flat();
}
