// The advice after the certificate authority has expired, and for a worker that missed new secrets.

import { demand } from '../checks';
import { joinCommandIn } from '../host-setup';
import type { Reader, Story } from './reader';

/** Arguments: the old text, the new text and the files. Some files have the text in JSON. */
const replaceText = `
  const [old, fresh, ...paths] = process.argv.slice(1).map((text) => text.trim());
  const escaped = (text) => JSON.stringify(text).slice(1, -1);
  for (const path of paths) {
    const text = fs.readFileSync(path, 'utf8');
    fs.writeFileSync(path, text.replaceAll(old, fresh).replaceAll(escaped(old), escaped(fresh)));
  }`;

/** Prints ca.pem with an end in the past. Nobody checks the signature of a trusted root. */
const printExpired = `
  const root = new crypto.X509Certificate(fs.readFileSync('ca.pem'));
  const timeOf = (date) => date.toISOString().replace(/\\D/g, '').slice(2, 14);
  const bytes = Buffer.from(root.raw);
  bytes.write(timeOf(new Date()), bytes.indexOf(timeOf(root.validToDate)));
  console.log(String(new crypto.X509Certificate(bytes)));`;

/** The hosts share the clock of this machine, so the root certificate gets an earlier end. */
async function expireAuthority({ hosts }: Reader): Promise<void> {
  await hosts.outside(
    `cd "$world/h1/root/etc/skein"
     "$1" -e "$2" -- "$(cat ca.pem)" "$("$1" -e "$3")" $(find "$world"/h?/root/etc/skein -type f)`,
    process.execPath,
    replaceText,
    printExpired,
  );
  await hosts.on('h1', 'systemctl restart --no-block skein.target');
  await hosts.on('h2', 'systemctl restart --no-block skein.target');
}

const authorityOf = (reader: Reader): Promise<string> => reader.run('h1', 'cat /etc/skein/ca.pem');

export const secrets: Story = {
  async init(reader) {
    await reader.addMachines('h1', 'h2');
    await reader.skein('init');
    await reader.join('h2');
  },

  async expired(reader) {
    await expireAuthority(reader);
    const found = await reader.untilPrints('h1', 'skein doctor', 'renew-authority');
    const renewal = 'table/access: skein cluster renew-authority';
    const next = await reader.follow('h1', { [renewal]: found });
    const step = 'cluster/renew-authority: skein host token create';
    await reader.run('h2', joinCommandIn(await reader.follow('h1', { [step]: next })));
    await reader.demandNewAdminToken(() =>
      reader.follow('h1', { 'cluster/renew-authority: skein cluster rotate-secrets --all': next }),
    );
    await reader.untilHosts('h1 up manager, h2 up');
  },

  async 'not-expired'(reader) {
    const before = await authorityOf(reader);
    const refusal = await reader.refused('h1', 'skein cluster renew-authority');
    await reader.follow('h1', { 'install/renewal: skein cluster rotate-secrets --all': refusal });
    demand(!(await authorityOf(reader)).includes(before.trim()), 'the old authority is trusted');
  },

  async 'locked-out'(reader) {
    await reader.setLink('h2', 'down');
    await reader.untilHosts('h1 up manager, h2 down');
    const warning = await reader.skein('cluster rotate-secrets --all --without h2');
    await reader.setLink('h2', 'up');
    const TOKEN = await reader.newToken();
    await reader.follow('h2', { 'cluster/replace-secrets: skein join': warning }, { TOKEN });
    await reader.untilHosts('h1 up manager, h2 up');
  },
};
