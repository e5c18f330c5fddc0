// The address of an external etcd, as users write it: `etcd://h1:2379,h2:2379,h3:2379/prefix`. `etcds://` uses TLS.

export interface EtcdAddress {
  /** `host:port` of each member. */
  readonly members: readonly string[];
  readonly isSecure: boolean;
  /** Put before every key, so that several clusters can share an etcd. May be empty. */
  readonly prefix: string;
}

const defaultPort = 2379;
const pattern = /^(etcds?):\/\/([^/]+)(?:\/(.*))?$/;
const memberPattern = /^(\[[0-9a-fA-F:.]+\]|[A-Za-z0-9_.-]+)(?::(\d{1,5}))?$/;

/** Throws an `Error` that says what is wrong. The message never contains a password. */
export function parseEtcdAddress(text: string): EtcdAddress {
  const [, scheme, list = '', prefix = ''] = pattern.exec(text.trim()) ?? [];
  if (scheme === undefined) {
    throw new Error("expected 'etcd://HOST:PORT,HOST:PORT', or 'etcds://' for TLS");
  }
  if (text.includes('@')) {
    throw new Error(
      'user and password are not part of the address: set SKEIN_STORE_USER and SKEIN_STORE_PASSWORD_FILE',
    );
  }
  const members = list.split(',').map((member) => {
    const [, host, port = String(defaultPort)] = memberPattern.exec(member.trim()) ?? [];
    if (host === undefined || Number(port) < 1 || Number(port) > 65_535) {
      throw new Error(`'${member}' is not a member's HOST:PORT`);
    }
    return `${host}:${port}`;
  });
  return { members, isSecure: scheme === 'etcds', prefix };
}
