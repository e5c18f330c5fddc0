// Binds sockets in another network namespace, as the agent does. Prints the observations; sockets.test.ts checks them.

import { execFile } from 'node:child_process';
import { readlinkSync } from 'node:fs';
import { promisify } from 'node:util';
import { bindSockets, closeSockets } from '../../../libs/host/resolver/src/bind-sockets';
import { sh } from '../support/shell';

sh(`mount -t tmpfs tmpfs /run; mkdir -p /run/netns; ip link set lo up; ip netns add other
  ip -n other link set lo up; ip -n other addr add 192.0.2.1/32 dev lo; ip -n other addr add fd00::1/128 dev lo nodad`);

const netns = '/run/netns/other';
const port = 53;
const own = readlinkSync('/proc/thread-self/ns/net');
const reasonOf = (thrown: unknown): string => (thrown as Error).message;
const open = (): string => sh('ip netns exec other ss -Hlntu | wc -l');

const bound = await bindSockets({ netns, addresses: ['192.0.2.1', 'fd00::1'], port });
const whileBound = open();
const [datagrams] = bound.datagrams;
const [, streams] = bound.streams;
datagrams?.on('message', (message, from) => datagrams.send(message, from.port, from.address));
streams?.on('connection', (stream) => stream.end('hello'));
const asking = `const d=require('dgram').createSocket('udp4');
  d.on('message',(m)=>{require('net').connect(${port},'fd00::1').on('data',(s)=>{console.log(m+' '+s);process.exit()})});
  d.send('echo',${port},'192.0.2.1')`;
// Waits for the client's exit, since its own sockets would be counted below.
const { stdout: answers } = await promisify(execFile)(
  'nsenter',
  [`--net=${netns}`, '--', process.execPath, '-e', asking],
  { timeout: 20_000 },
);
const taken = await bindSockets({ netns, addresses: ['192.0.2.1'], port }).catch(reasonOf);
closeSockets(bound);

const nowhere = { netns, addresses: ['192.0.2.1', '192.0.2.9'], port };
const refused = await bindSockets(nowhere).catch(reasonOf);
const afterRefusal = open();
const noNamespace = await bindSockets({ ...nowhere, netns: '/run/netns/none' }).catch(reasonOf);

process.stdout.write(
  JSON.stringify({
    whileBound,
    answers: answers.trim(),
    taken,
    refused,
    afterRefusal,
    noNamespace,
    isBack: own === readlinkSync('/proc/thread-self/ns/net'),
  }),
);
process.exit(0);
