// Makes the pictures in docs/images: `node tools/pictures.mjs`, after `./skein setup --dev`. The screenshot needs Chromium and root.
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const root = join(import.meta.dirname, '..');
const images = join(root, 'docs/images');
const [ink, soft, blue, orange, green] = ['#181b2a', '#4c5268', '#3a49cf', '#c2530a', '#0a7f6f'];

const text = (x, y, words, more = '') => `<text x="${x}" y="${y}" ${more}>${words}</text>`;
const rectangle = (x, y, width, height, fill, stroke) =>
  `<rect x="${x}" y="${y}" width="${width}" height="${height}" rx="6" fill="${fill}" stroke="${stroke}"/>`;
const part = (x, y, width, words, color) =>
  rectangle(x, y, width, 28, '#fff', color) + text(x + width / 2, y + 19, words, `fill="${ink}"`);
const line = (path, color, width = 1.5) =>
  `<path d="${path}" fill="none" stroke="${color}" stroke-width="${width}"/>`;

const hostWidth = 210;
const hosts = [
  { name: 'h1, a manager', x: 20, containers: ['nginx', 'web'] },
  { name: 'h2', x: 305, containers: ['web', 'web'] },
  { name: 'h3', x: 590, containers: ['web', 'redis'] },
];

/** The agent programs the kernel, to which the containers are connected. */
function host({ name, x, containers }, index) {
  const top = index === 0 ? 14 : 122;
  const middle = x + hostWidth / 2;
  return [
    rectangle(x, top, hostWidth, 296 - top, '#eceef4', '#868ca3'),
    text(middle, top + 21, name, `font-weight="bold" fill="${ink}"`),
    line(`M${middle} 184v20`, blue),
    part(x + 10, 156, hostWidth - 20, 'agent, resolver', blue),
    part(x + 10, 204, hostWidth - 20, 'kernel: bridge, nftables', orange),
    ...containers.flatMap((container, at) => [
      line(`M${x + 55 + at * 100} 232v24`, orange, 3),
      part(x + 10 + at * 100, 256, 90, container, green),
    ]),
  ];
}

function diagram() {
  const between = hosts
    .slice(1)
    .flatMap(({ x }) => [
      line(`M${x + 10} 170h-95`, soft),
      text(x - 37, 163, 'gossip'),
      line(`M${x + 10} 218h-95`, orange, 5),
      text(x - 37, 208, 'VXLAN'),
      line(`M220 126h40V96H${x + 25}v60`, blue),
    ]);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 820 310" width="820" font-family="sans-serif" font-size="13" text-anchor="middle" fill="${soft}">`,
    rectangle(0, 0, 820, 310, '#fff', '#fff'),
    ...hosts.flatMap(host),
    line('M75 74v82M175 74v38', blue),
    part(30, 46, 90, 'store (Raft)', blue),
    part(130, 46, 90, 'gateway', blue),
    part(30, 79, 90, 'ipam', blue),
    part(130, 79, 90, 'registry', blue),
    part(30, 112, 190, 'NATS', blue),
    line('M220 60h85', blue),
    part(305, 46, 210, 'skein, web page, REST', soft),
    text(480, 112, 'addresses, names, services'),
    ...between,
    '</svg>\n',
  ].join('\n');
}

writeFileSync(join(images, 'parts.svg'), diagram());

const folder = mkdtempSync(join(tmpdir(), 'skein-pictures-'));
try {
  execFileSync(process.execPath, ['tools/jest.mjs', 'test/hosts/page.trial', '--forceExit'], {
    cwd: root,
    stdio: 'inherit',
    env: { ...process.env, SKEIN_HOME: root, SKEIN_SCREENSHOTS: folder },
  });
  copyFileSync(join(folder, 'page.png'), join(images, 'page.png'));
} finally {
  rmSync(folder, { recursive: true });
}
