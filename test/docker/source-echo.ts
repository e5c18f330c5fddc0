// Shell commands with which `httpd -h /etc` tells a client the IPv4 address that it connects from.

const script = '/etc/cgi-bin/source';

export const installSourceEcho = `mkdir -p /etc/cgi-bin; printf '#!/bin/sh\\necho; echo $REMOTE_ADDR | tr -cd 0-9.; echo' >${script}; chmod +x ${script}`;

export const askSourceEcho = (server: string): string =>
  `timeout 5 wget -qO- "http://${server}/cgi-bin/source"`;
