// Puts all commands together. Each folder defines its commands in `commands.ts`, and loads their code when they run, so that help is fast.

import { registerAccessCommands } from './access/commands';
import { registerAddressCommands } from './address/commands';
import { registerAgentCommands } from './agent/commands';
import { registerAuthorityCommands } from './authority/commands';
import { registerClusterCommands } from './cluster/commands';
import { registerCniCommands } from './cni/commands';
import { registerCompletionCommands } from './completion/commands';
import { registerComposeCommands } from './compose/commands';
import { registerConfigurationCommands } from './configuration/commands';
import { registerContextCommands } from './context/commands';
import { registerDemoCommands } from './demo/commands';
import { registerDeviceCommands } from './device/commands';
import { registerDiscoveryCommands } from './discovery/commands';
import { registerDockerCommands } from './docker/commands';
import { registerDoctorCommands } from './doctor/commands';
import { registerEndpointCommands } from './endpoint/commands';
import { registerEventCommands } from './events/commands';
import { registerFirewallCommands } from './firewall/commands';
import { SkeinCommand } from './framework/skein-command';
import { groupCommands } from './help/command-groups';
import { registerHelpCommands } from './help/commands';
import { registerHostCommands } from './host/commands';
import { registerInstallCommands } from './install/commands';
import { registerKvCommands } from './kv/commands';
import { registerLabCommands } from './lab/commands';
import { registerLeaseCommands } from './lease/commands';
import { registerLocalCommands } from './local/commands';
import { registerNatsCommands } from './nats/commands';
import { registerNetworkCommands } from './network/commands';
import { registerPolicyCommands } from './policy/commands';
import { registerAlertCommands } from './alert/commands';
import { registerProblemCommands } from './problem/commands';
import { registerRecordCommands } from './record/commands';
import { registerRootlessCommands } from './rootless/commands';
import { registerServiceCommands } from './service/commands';
import { registerSetupCommands } from './setup/commands';
import { registerStatusCommands } from './status/commands';
import { registerStoreCommands } from './store/commands';
import { registerTokenCommands } from './token/commands';
import { registerTopCommands } from './top/commands';

const groups = [
  registerInstallCommands,
  registerComposeCommands,
  registerSetupCommands,
  registerStatusCommands,
  registerNetworkCommands,
  registerEndpointCommands,
  registerServiceCommands,
  registerPolicyCommands,
  registerDeviceCommands,
  registerRecordCommands,
  registerHostCommands,
  registerAccessCommands,
  registerTokenCommands,
  registerContextCommands,
  registerNatsCommands,
  registerAgentCommands,
  registerCniCommands,
  registerRootlessCommands,
  registerDockerCommands,
  registerFirewallCommands,
  registerDiscoveryCommands,
  registerAddressCommands,
  registerEventCommands,
  registerClusterCommands,
  registerKvCommands,
  registerLeaseCommands,
  registerStoreCommands,
  registerAuthorityCommands,
  registerTopCommands,
  registerDoctorCommands,
  registerProblemCommands,
  registerAlertCommands,
  registerConfigurationCommands,
  registerDemoCommands,
  registerLocalCommands,
  registerLabCommands,
  // These come last and together, because both need all other commands.
  (program: SkeinCommand): void => {
    registerHelpCommands(program);
    registerCompletionCommands(program);
  },
];

/** With the name of a command, leaves out the groups of commands after its own: defining all takes a tenth of a short call. */
export function makeProgram(wanted?: string): SkeinCommand {
  const program = new SkeinCommand('skein')
    .description('Overlay networks for container hosts.')
    .option('-v, --version', 'print the version, commit and data format; with --json as JSON')
    .enablePositionalOptions()
    .showSuggestionAfterError()
    .helpCommand(false);
  for (const register of groups) {
    register(program);
    if (program.commands.some((command) => command.name() === wanted)) break;
  }
  program.acceptYes();
  groupCommands(program);
  return program;
}
