// What the C library concludes from /etc/hosts and /etc/resolv.conf. Pure.

import { formatAddress, parseAddress } from '@skein/ip';
import { searchDomainsOf } from '@skein/names';

export function addressesInHosts(hosts: string, name: string): string[] {
  return hosts.split('\n').flatMap((line) => {
    const [address = '', ...names] = line.replace(/#.*/, '').trim().toLowerCase().split(/\s+/);
    const parsed = parseAddress(address);
    return parsed.ok && names.includes(name) ? formatAddress(parsed.value) : [];
  });
}

/** Returns the names that are looked up for `name`, in their order. */
export function searchedNames(
  resolvConf: string,
  name: string,
  library: 'glibc' | 'musl' = 'glibc',
): string[] {
  if (name.endsWith('.')) return [name.slice(0, -1)];
  const ndots = [...resolvConf.matchAll(/^\s*options\s.*\bndots:(\d+)/gm)].at(-1)?.[1] ?? '1';
  const searched = searchDomainsOf(resolvConf).map(
    (domain) => `${name}.${domain.replace(/\.$/, '')}`,
  );
  if (name.split('.').length <= Number(ndots)) return [...searched, name];
  return library === 'musl' ? [name] : [name, ...searched];
}
