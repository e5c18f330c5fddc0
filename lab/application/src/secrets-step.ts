// Replaces all secrets under traffic, and tries the files that a former manager had.

import { demand, demandEqual, soon, timed } from './checks';
import { joinCommandIn } from './host-setup';
import { addressOf, hostIds } from './hosts';
import { joinNew } from './member-steps';
import { networks, type Operator, type Step } from './step';

/** A script for Node: what a manager answers to the files in a folder. It trusts the server, as a thief would. */
const tryFiles = `
const [folder, host] = process.argv.slice(1);
const read = (name) => fs.readFileSync(folder + '/' + name, 'utf8');
const answer = (socket, pattern) => new Promise((done) => {
  socket.on('data', (data) => pattern.test(data) && done(true));
  socket.on('error', () => done(false)).on('close', () => done(false));
});
const open = { host, rejectUnauthorized: false };
const ways = {
  gateway: () => new Promise((done) => {
    const headers = { authorization: 'Bearer ' + /SKEIN_TOKEN=(.*)/.exec(read('client.env'))[1] };
    https.get({ ...open, port: 8480, path: '/v1/hosts', headers }, (reply) => done(reply.statusCode === 200));
  }),
  route: () => answer(tls.connect({ ...open, port: 6222, cert: read('nats.pem'), key: read('nats.key') }), /^INFO/),
  nats: async () => {
    const plain = net.connect(4222, host);
    const [info] = await events.once(plain, 'data');
    const [jwt, seed] = read('registry.creds').match(/^(eyJ|SU)\\S+$/gm);
    const bits = [...seed].map((each) => 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567'.indexOf(each).toString(2).padStart(5, 0)).join('');
    const raw = Buffer.from(bits.match(/.{8}/g).slice(2, 34).map((each) => parseInt(each, 2)));
    const key = { key: Buffer.concat([Buffer.from('302e020100300506032b657004220420', 'hex'), raw]), format: 'der', type: 'pkcs8' };
    const sig = require('crypto').sign(null, Buffer.from(JSON.parse(String(info).slice(5)).nonce), key).toString('base64');
    const socket = tls.connect({ ...open, socket: plain });
    socket.write('CONNECT ' + JSON.stringify({ jwt, sig, verbose: false }) + '\\r\\nPING\\r\\n');
    return answer(socket, /PONG/);
  },
};
Promise.all(Object.entries(ways).map(async ([name, attempt]) => ((await attempt()) ? name : []))).then((opened) => {
  console.log(opened.flat().join());
  process.exit();
});`;

async function demandOpened({ hosts }: Operator, wanted: string): Promise<void> {
  for (const host of hostIds) {
    const script = '"$1" --eval "$2" "$world/h4/root/root/stolen" "$3"';
    const opened = await hosts.outside(script, process.execPath, tryFiles, addressOf(host));
    demandEqual(`what the old files open on ${host}`, opened, wanted);
  }
}

async function demandWorks({ hosts }: Operator): Promise<void> {
  const lookUp = `docker run --rm --network ${networks.back} shop getent hosts cache`;
  await soon(() => hosts.on('h4', lookUp));
}

export const replaceSecrets: Step = {
  name: 'secrets',
  title: 'replace all secrets, twice',
  prepare: async (operator) => {
    await joinNew(operator, 'h4', 'manager');
    await operator.hosts.on('h4', 'cp -r /etc/skein /root/stolen');
    await operator.skein('host demote h4');
    await operator.compose('h4', 'up --no-start web');
    await demandOpened(operator, 'gateway,route,nats');
    await operator.skein('cluster backup /root/before-rotation');
  },
  run: async (operator) => {
    const { hosts } = operator;
    const before = await operator.hostStates();
    const rotate = (options: string) =>
      timed(`'rotate-secrets ${options}' ended`, () =>
        hosts.on('h2', `skein cluster rotate-secrets ${options}`),
      );
    const first = await rotate('--all');
    demandEqual('the state of the hosts', await operator.hostStates(), before);
    await demandOpened(operator, '');
    const gossipKey = await hosts.on(
      'h4',
      "sed -n 's/^SKEIN_GOSSIP_KEYS=//p' /root/stolen/agent.env",
    );
    for (const host of [...hostIds, 'h4'] as const) {
      const { stdout } = await hosts.try(host, `grep -rlF '${gossipKey}' /etc/skein`);
      demandEqual(`files with the old gossip key on ${host}`, stdout, '');
    }
    await demandWorks(operator);
    await operator.skein('cluster restore /root/before-rotation --yes');
    await operator.untilHealthy();
    await demandOpened(operator, '');
    await demandWorks(operator);

    await hosts.on('h4', 'systemctl stop skein.target');
    // The command goes by the state of the host, which changes later than `doctor` begins to fail.
    await soon(async () => {
      const states = await operator.hostStates('h2');
      demand(states.includes('h4 down'), `h4 is not down: ${states}`);
    });
    const { stderr } = await hosts.try('h2', 'skein cluster rotate-secrets --all');
    demand(stderr.includes('--without h4'), `no refusal while h4 is down: ${stderr}`);
    const second = await rotate('--all --without h4');
    await hosts.on('h4', 'systemctl start skein.target');
    await hosts.on('h4', joinCommandIn(await operator.skein('host token create')));
    await demandWorks(operator);
    await operator.compose('h4', 'down');
    await hosts.on('h4', 'skein leave --yes');
    return [
      first,
      'no host went down',
      "a former manager's token, certificate and credentials were refused by all managers, also after a restore of an earlier backup",
      second,
      'the worker that was left out came back with skein join',
    ];
  },
  tidy: async ({ hosts, variant }) => {
    if (variant.swarm) await hosts.on('h2', 'docker node demote h4; docker node rm --force h4');
    await hosts.destroy('h4');
  },
};
