// The commands that messages name, but not as the remedy for a fault.

/** These commands change nothing, so no fault can end with them. */
export const onlyReads =
  / (doctor|status|show|list|top|addresses|keys|alarms|podman info|docker logs|compose ps)$| --help$|: skein (export|cluster test|doctor --all|explain --connect)$/;

/** These texts describe something, or are no message. */
const mentions = [
  'access/enrolment-file: skein init',
  'authority/x509: skein authority',
  'backup/recovery-key: skein init',
  'cluster/adopt: skein authority create --manager',
  'compose/logins: ssh is',
  'contracts/cluster-token: skein agent install',
  'contracts/cluster-token: skein init',
  'install/install: ssh is',
  'install/installation: skein cluster backup --json',
  'install/installation: skein cluster test --json',
  'install/own-context: skein context export',
  'install/packages: systemctl start',
  'install/packages: systemctl try-restart',
  'install/probes: sed -n',
  'install/survey: docker container',
  'install/survey: docker info',
  'install/survey: firewall-cmd --state',
  'install/survey: skein status --json',
  'output/failure: skein install',
  'ssh/ssh: docker exec',
  'ssh/ssh: ssh knows',
  'contracts/managers: skein cluster',
  'install/by-hand: skein authority create --manager',
  'install/host-files: skein cluster layout',
  'joining/host-signer: skein authority create',
  'machine/rule-checks: nft',
  'messaging/credentials: skein authority create',
  'nats/nats: skein nats credentials',
  'rootless/rootless: podman run',
  'setup/leave: skein agent install',
];

/** A command runs these itself, and prints them only with `--dry-run`. */
const ownCommands = [
  'agent/agent: systemctl daemon-reload',
  'agent/agent: systemctl start',
  'agent/agent: systemctl stop',
];

/** A command that has succeeded says what its user can do next. */
const nextSteps = [
  'access/removal-plan: skein cluster rotate-secrets --all',
  'access/removal-plan: skein host remove',
  'agent/agent: skein host remove',
  'alert/alert: skein alert add',
  'alert/alert: skein alert test',
  'cluster/adopt: skein host token create',
  'cluster/replace-secrets: skein cluster backup',
  'cluster/replace-secrets: skein context export --role',
  'context/context: skein context add',
  'context/context: skein context use',
  'docker/docker-swarm: docker service',
  'docker/docker-swarm: docker swarm',
  'endpoint/endpoint: skein attach --host',
  'host/host-drain: skein host drain --traffic',
  'host/host-token: skein join',
  'network/network-route: skein network route add --via',
  'install/own-context: skein context use',
  'network/network: skein network create',
  'policy/policy: skein network update --policy',
  'policy/policy: skein policy allow',
  'service/service: skein attach --service',
  'setup/init: skein cluster recovery-key --new',
  'setup/init: skein host remove',
  'setup/init: skein join',
  'setup/join: skein host token create',
  'setup/runtimes: docker run',
  'setup/runtimes: docker service',
  'setup/runtimes: podman run',
  'setup/runtimes: skein cni install --network',
  'token/token: skein token create --role',
  'worker/worker: docker exec',
];

export const notAdvice: readonly string[] = [...mentions, ...ownCommands, ...nextSteps];
