// `node delay.mjs DEVICE MILLISECONDS` gives each packet of a TUN device back to it after that time. It ends when its input is closed.
import { constants, openSync, readSync, writeSync } from 'node:fs';
import koffi from 'koffi';

const [device, delayMs] = process.argv.slice(2);
// From the Linux headers.
const TUNSETIFF = 0x4004_54ca;
const IFF_TUN_NO_PI = 0x1001;

const tun = openSync('/dev/net/tun', constants.O_RDWR | constants.O_NONBLOCK);
const request = Buffer.alloc(40);
request.write(device);
request.writeUInt16LE(IFF_TUN_NO_PI, 16);
const ioctl = koffi.load(null).func('int ioctl(int, unsigned long, void *)');
if (ioctl(tun, TUNSETIFF, request) !== 0) throw new Error(`cannot open ${device}`);

const buffer = Buffer.alloc(2_048);

/**
 * All that are there. A read for each iteration of the event loop falls behind on a busy machine.
 */
function waitingPackets() {
  const packets = [];
  try {
    for (;;) packets.push(Buffer.from(buffer.subarray(0, readSync(tun, buffer))));
  } catch (error) {
    if (error.code !== 'EAGAIN') throw error;
  }
  return packets;
}

setInterval(() => {
  const packets = waitingPackets();
  if (packets.length === 0) return;
  setTimeout(() => packets.forEach((packet) => writeSync(tun, packet)), Number(delayMs));
}, 2);
console.log('ready');
process.stdin.on('end', () => process.exit()).resume();
