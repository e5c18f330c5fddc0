// A job of Nomad in a network of Skein, as docs/guides/cni.md describes it.

import { demandEqual, soon } from '../checks';
import type { Hosts } from '../hosts';

const job = `job "shop" {
  group "web" {
    count = 2
    network { mode = "cni/jobs" }
    task "server" {
      driver = "raw_exec"
      config {
        command = "/usr/bin/busybox"
        args = ["sh", "-c", "cd local; echo $NOMAD_ALLOC_INDEX >id; exec busybox httpd -f -p 80"]
      }
    }
  }
}`;
const settings = `client {
  cni_config_dir = "/etc/cni/net.d"
  cpu_total_compute = 2000
}`;

/** `program`: the path of Nomad on this machine. Throws if its allocations do not form a service. */
export async function runNomadJob(hosts: Hosts, program: string): Promise<string> {
  await hosts.outside('cp "$1" "$world/h2/root/usr/bin/nomad"', program);
  await hosts.on('h1', 'skein network create jobs');
  await hosts.on(
    'h2',
    `skein cni install --network jobs; cd /root; echo '${settings}' >client.hcl; echo '${job}' >job.hcl
     systemd-run -q -u nomad /usr/bin/nomad agent -dev -config /root/client.hcl`,
  );
  try {
    await soon(() => hosts.on('h2', 'nomad job run -detach /root/job.hcl'));
    const ask =
      'for n in $(seq 20); do timeout 2 wget -qO- http://shop-web/id; done | sort -u | xargs';
    await soon(async () => {
      const answers = await hosts.on('h1', `docker run --rm --network jobs busybox sh -c '${ask}'`);
      demandEqual('the allocations that answer as shop-web', answers, '0 1');
    });
    await hosts.on('h2', 'nomad job stop -purge shop');
    await soon(() => hosts.on('h1', 'skein network delete jobs --yes'));
    return `${await hosts.on('h2', 'nomad version | head -n 1')}: both allocations serve a container of Docker as shop-web`;
  } finally {
    await hosts.on('h2', 'systemctl stop nomad');
  }
}
