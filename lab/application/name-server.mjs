// A name server outside of Skein: node name-server.mjs ADDRESS NAME=ADDRESS… It denies all other names at once.
import { createSocket } from 'node:dgram';
import packet from 'dns-packet';

const [own, ...pairs] = process.argv.slice(2);
const records = new Map(pairs.map((pair) => pair.split('=')));
const socket = createSocket('udp4').bind(53, own, () => process.stdout.write('listening\n'));
socket.on('message', (message, { port, address }) => {
  const { id, questions } = packet.decode(message);
  const [{ name, type }] = questions;
  const data = records.get(name);
  const answers = data !== undefined && type === 'A' ? [{ type, name, data }] : [];
  const flags = packet.RECURSION_AVAILABLE | (data === undefined ? 3 : 0);
  socket.send(packet.encode({ type: 'response', id, flags, questions, answers }), port, address);
});
