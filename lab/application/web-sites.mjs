// Web sites for the rules by domain name: `node web-sites.mjs ADDRESS` is their name server at that
// address, and their web server at port 8081 of all addresses. The path `/slow` never ends.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer as createWebServer } from 'node:http';
import { createServer } from 'node:net';
import packet from 'dns-packet';

const [own] = process.argv.slice(2);
const nameError = 3;
const aliases = { 'www.allowed.test': 'site.cdn.test', 'site.cdn.test': 'edge.cdn.test' };
const fixed = {
  'api.allowed.test': '198.18.0.1',
  'neighbor.test': '198.18.0.1',
  'other.test': '198.18.0.2',
  'edge.cdn.test': '198.18.0.3',
  'large.allowed.test': '198.18.0.4',
  'private.allowed.test': '10.99.0.1',
  'six.allowed.test': '2001:db8:5::1',
  'mirror.cdn.test': '198.18.0.5',
  'api.corp.example': '198.18.0.6',
  'www.corp.example': '198.18.0.7',
};
/** Debian's mirror is found by an SRV record, which names a CDN. */
const servers = { '_http._tcp.deb.debian.org': 'mirror.cdn.test' };
let freshCount = 0;
const lastBytes = (number) => `${(number >> 8) & 255}.${number & 255}`;

/** `moving` has another address each second, and `fresh` in each answer. */
function addressOf(name) {
  if (name.endsWith('.lost.test')) return fixed['other.test'];
  if (name === 'moving.allowed.test')
    return `198.18.${lastBytes(256 + Math.floor(process.uptime()))}`;
  return name.endsWith('fresh.allowed.test')
    ? `198.19.${lastBytes((freshCount += 1))}`
    : fixed[name];
}

function replyTo({ id, questions }, isDatagram) {
  const [{ name: asked, type }] = questions;
  const reply = { type: 'response', id, questions, flags: packet.RECURSION_AVAILABLE, answers: [] };
  let name = asked.toLowerCase();
  if (isDatagram && name.startsWith('large.'))
    return { ...reply, flags: reply.flags | packet.TRUNCATED_RESPONSE };
  if (type === 'SRV' && name in servers)
    return {
      ...reply,
      answers: [{ type, name, ttl: 1, data: { target: servers[name], port: 80 } }],
    };
  for (; name in aliases; name = aliases[name])
    reply.answers.push({ type: 'CNAME', name, ttl: 1, data: aliases[name] });
  const data = addressOf(name);
  if (data === undefined) reply.flags |= nameError;
  else if (type === (data.includes(':') ? 'AAAA' : 'A'))
    reply.answers.push({ type, name, ttl: 1, data });
  return reply;
}

/** The first datagram for each name under `lost.test` gets no answer. */
const lostNames = new Set();
const datagrams = createSocket('udp4', (message, { port, address }) => {
  const query = packet.decode(message);
  const [{ name }] = query.questions;
  if (name.endsWith('.lost.test') && !lostNames.has(name)) lostNames.add(name);
  else datagrams.send(packet.encode(replyTo(query, true)), port, address);
}).bind(53, own);
const streams = createServer((stream) =>
  stream
    .on('data', (message) =>
      stream.end(packet.streamEncode(replyTo(packet.streamDecode(message), false))),
    )
    .on('error', () => stream.destroy()),
).listen(53, own);
const web = createWebServer(({ url }, response) => {
  if (url !== '/slow') return void response.end('served\n');
  const sending = setInterval(() => response.write('more\n'), 20);
  response.on('close', () => clearInterval(sending));
}).listen(8081);
await Promise.all([datagrams, streams, web].map((server) => once(server, 'listening')));
process.stdout.write('listening\n');
