// `node delay.mjs DEVICE MILLISECONDS` gives each packet of a TUN device back to it after that time. It ends when its input is closed.
import { openSync, read, writeSync } from 'node:fs';
import koffi from 'koffi';

const [device, delayMs] = process.argv.slice(2);
// From the Linux headers.
const TUNSETIFF = 0x4004_54ca;
const IFF_TUN_NO_PI = 0x1001;

const tun = openSync('/dev/net/tun', 'r+');
const request = Buffer.alloc(40);
request.write(device);
request.writeUInt16LE(IFF_TUN_NO_PI, 16);
const ioctl = koffi.load(null).func('int ioctl(int, unsigned long, void *)');
if (ioctl(tun, TUNSETIFF, request) !== 0) throw new Error(`cannot open ${device}`);

function forward() {
  read(tun, Buffer.allocUnsafe(2_048), 0, 2_048, null, (error, size, packet) => {
    if (error) throw error;
    setTimeout(() => writeSync(tun, packet, 0, size), Number(delayMs));
    forward();
  });
}
forward();
console.log('ready');
// An exit would wait for the read.
process.stdin.on('end', () => process.kill(process.pid, 'SIGINT')).resume();
