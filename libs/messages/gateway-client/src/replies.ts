// The replies of the gateway's routes, and some request bodies, as defined by the contracts. Only routes that the
// command line or the page uses are listed. The gateway's `@Route` checks each reply when it is
// compiled, and its tests check that each listed route exists.

import type * as contracts from '@skein/contracts';
import type { ReplyOf, RequestOf } from '@skein/contracts';

type Paged<Reply> = Reply & { readonly cursor?: string | undefined };
interface Changed {
  readonly revision: number;
}

type Usage = ReplyOf<typeof contracts.usageContract>;
export type NetworkUsage = Omit<Usage, 'networkId'> &
  Omit<Usage['subnets'][number], 'cidr' | 'pool'> & { readonly network: string };

export type AttachedEndpoint = contracts.EndpointView & {
  readonly behind: string[];
  readonly hostFaults?: contracts.NetworkFault[] | undefined;
};
type Members = Pick<contracts.ClusterStatus, 'leaderId' | 'configuration' | 'members'>;

export interface Replies {
  GET: GetReplies;
  POST: PostReplies;
  PATCH: PatchReplies;
  DELETE: DeleteReplies;
}

export interface GetReplies {
  '/healthz': unknown;
  '/v1/cluster/tests/{test}': contracts.TestReport;
  '/readyz': { readonly leaderId: string; readonly revision: number };
  '/v1/access': Paged<{ readonly entries: contracts.AccessEntry[] }>;
  '/v1/addresses/{address}': ReplyOf<typeof contracts.addressHistoryContract>;
  '/v1/alerts': ReplyOf<typeof contracts.listAlertsContract>;
  '/v1/cluster': contracts.ClusterStatus & { readonly natsVersion?: string };
  '/v1/cluster/alarms': ReplyOf<typeof contracts.alarmsContract>;
  '/v1/cluster/backup-schedule': contracts.BackupSchedule;
  '/v1/cluster/defaults': ReplyOf<typeof contracts.networkDefaultsContract>;
  '/v1/cluster/members': Members;
  '/v1/cluster/replicas': { readonly replicas: contracts.ReplicaAnswer[] };
  '/v1/cluster/replicas/{replica}': contracts.ClusterStatus;
  '/v1/cluster/settings': ReplyOf<typeof contracts.settingsContract>;
  '/v1/configuration/networks': ReplyOf<typeof contracts.listNetworkSettingsContract>;
  '/v1/devices': ReplyOf<typeof contracts.listDevicesContract>;
  '/v1/endpoints': ReplyOf<typeof contracts.briefEndpointsContract>;
  '/v1/events': ReplyOf<typeof contracts.eventsContract>;
  '/v1/events/newest': ReplyOf<typeof contracts.newestEventsContract>;
  '/v1/exclusions': Paged<ReplyOf<typeof contracts.listExclusionsContract>>;
  '/v1/explain': ReplyOf<typeof contracts.explainContract>;
  '/v1/host-keys': ReplyOf<typeof contracts.listHostKeysContract>;
  '/v1/hosts': ReplyOf<typeof contracts.listHostsContract>;
  '/v1/hosts/{host}': contracts.HostView;
  '/v1/hosts/{host}/backends': contracts.HostBackends;
  '/v1/hosts/{host}/networks': ReplyOf<typeof contracts.hostNetworksContract>;
  '/v1/join-tokens': Paged<ReplyOf<typeof contracts.listJoinTokensContract>>;
  '/v1/kv': Paged<ReplyOf<typeof contracts.rangeContract>>;
  '/v1/kv/history': ReplyOf<typeof contracts.historyContract>;
  '/v1/leases': Paged<ReplyOf<typeof contracts.leasesContract>>;
  '/v1/leases/{lease}': ReplyOf<typeof contracts.leaseTimeToLiveContract>;
  '/v1/managers': ReplyOf<typeof contracts.listManagersContract>;
  '/v1/mutes': { readonly mutes: contracts.Mute[] };
  '/v1/problems': ReplyOf<typeof contracts.listProblemsContract>;
  '/v1/networks': ReplyOf<typeof contracts.listNetworksContract>;
  '/v1/networks/{network}': contracts.NetworkView;
  '/v1/networks/{network}/addresses': NetworkUsage;
  '/v1/networks/{network}/endpoints': ReplyOf<typeof contracts.listEndpointsContract>;
  '/v1/networks/{network}/endpoints/{endpoint}': contracts.EndpointView;
  '/v1/networks/{network}/flows': contracts.FlowList;
  '/v1/networks/{network}/policy/suggestion': ReplyOf<typeof contracts.suggestPolicyContract>;
  '/v1/networks/{network}/policy/ways-out': ReplyOf<typeof contracts.waysOutContract>;
  '/v1/networks/{network}/policy': ReplyOf<typeof contracts.policyContract>;
  '/v1/networks/{network}/records': ReplyOf<typeof contracts.listRecordsContract>;
  '/v1/networks/{network}/runtimes': contracts.NetworkInRuntimes;
  '/v1/networks/{network}/services': ReplyOf<typeof contracts.listServicesContract>;
  '/v1/networks/{network}/services/{service}': contracts.ServiceView;
  '/v1/reachability': ReplyOf<typeof contracts.reachabilityContract>;
  '/v1/tokens': Paged<{ readonly tokens: contracts.AccessView[] }>;
  '/v1/tokens/self': {
    readonly name: string;
    readonly role: contracts.Role;
    readonly networks?: string[] | undefined;
  };
  '/v1/traffic': contracts.Traffic;
  '/v1/traffic/services': contracts.ServiceTraffic;
}

export interface PostReplies {
  '/v1/access/nats-credentials': contracts.NatsCredentialRecord;
  '/v1/access:remove': contracts.AccessRemoval;
  '/v1/addresses:audit': ReplyOf<typeof contracts.auditContract>;
  '/v1/cluster/leader': ReplyOf<typeof contracts.transferLeadershipContract>;
  '/v1/cluster/members': ReplyOf<typeof contracts.changeMembersContract>;
  '/v1/cluster/members/{member}:demote': ReplyOf<typeof contracts.changeMembersContract>;
  '/v1/cluster/members/{member}:promote': ReplyOf<typeof contracts.changeMembersContract>;
  '/v1/cluster/replicas/{replica}:recover': ReplyOf<typeof contracts.recoverContract>;
  '/v1/cluster/replicas/{replica}:rotate-key': ReplyOf<typeof contracts.rotateKeyContract>;
  '/v1/cluster/replicas/{replica}:unlock': ReplyOf<typeof contracts.unlockContract>;
  '/v1/cluster/settings': ReplyOf<typeof contracts.settingsContract>;
  '/v1/configuration:check': contracts.PlanVerdict;
  '/v1/enrolments': contracts.EnrolmentReply;
  '/v1/exclusions': ReplyOf<typeof contracts.excludeContract>;
  '/v1/explain:connect': contracts.TriedConnection;
  '/v1/host-keys:rotate': ReplyOf<typeof contracts.rotateHostKeysContract>;
  '/v1/hosts/{host}/forwards/{forward}:read': contracts.ForwardChunk;
  '/v1/hosts/{host}/forwards/{forward}:read-bytes': {
    readonly parts?: readonly Uint8Array[];
    readonly isEnd?: true | undefined;
  };
  '/v1/hosts/{host}/forwards/{forward}:write-bytes': { readonly isWritten: boolean };
  '/v1/hosts/{host}/forwards/{forward}:write': { readonly isWritten: boolean };
  '/v1/hosts/{host}:demote': ReplyOf<typeof contracts.changeRoleContract>;
  '/v1/hosts/{host}:drain': ReplyOf<typeof contracts.drainHostContract>;
  '/v1/hosts/{host}:promote': ReplyOf<typeof contracts.changeRoleContract>;
  '/v1/hosts/{host}:readmit': ReplyOf<typeof contracts.readmitHostContract>;
  '/v1/hosts/{host}:start-relay': ReplyOf<typeof contracts.setRelayContract>;
  '/v1/hosts/{host}:stop-relay': ReplyOf<typeof contracts.setRelayContract>;
  '/v1/hosts/{host}:undrain': ReplyOf<typeof contracts.drainHostContract>;
  '/v1/join-tokens': ReplyOf<typeof contracts.createJoinTokenContract> & {
    readonly clusterToken?: string;
  };
  '/v1/alerts': contracts.AlertView;
  '/v1/alerts/{alert}:test': ReplyOf<typeof contracts.testAlertContract>;
  '/v1/kv/txn': ReplyOf<typeof contracts.transactionContract>;
  '/v1/cluster/tests': contracts.TestReport;
  '/v1/kv:compact': ReplyOf<typeof contracts.compactContract>;
  '/v1/leases': ReplyOf<typeof contracts.grantLeaseContract>;
  '/v1/leases/{lease}:keepalive': ReplyOf<typeof contracts.keepAliveContract>;
  '/v1/managers': ReplyOf<typeof contracts.listManagersContract>;
  '/v1/managers:access': contracts.AccessReply;
  '/v1/managers:backup-copy': { readonly copy?: string | undefined };
  '/v1/managers:roll-out': Record<string, never>;
  '/v1/managers:secrets': { readonly secrets: unknown };
  '/v1/managers:set-layout': ReplyOf<typeof contracts.listManagersContract>;
  '/v1/networks': contracts.NetworkView;
  '/v1/networks/{network}/devices': ReplyOf<typeof contracts.addDeviceContract>;
  '/v1/networks/{network}/endpoints': AttachedEndpoint;
  '/v1/networks/{network}/forwards': contracts.OpenedForward;
  '/v1/networks/{network}/policy': ReplyOf<typeof contracts.changePolicyContract>;
  '/v1/networks/{network}/policy/rules': ReplyOf<typeof contracts.changePolicyContract>;
  '/v1/networks/{network}/records': ReplyOf<typeof contracts.changeRecordsContract>;
  '/v1/networks/{network}/services': contracts.ServiceView;
  '/v1/networks/{network}/services/{service}:move': ReplyOf<typeof contracts.moveServiceContract>;
  '/v1/networks/{network}/services/{service}/ports': ReplyOf<typeof contracts.publishPortsContract>;
  '/v1/networks/{network}/subnets': contracts.NetworkView;
  '/v1/mutes': { readonly mutes: contracts.Mute[] };
  '/v1/tokens': contracts.AccessView & Changed & { readonly token: string };
}

/** Bodies of requests that are written by hand. Other bodies are created from a command's options. */
export interface PostBodies {
  '/v1/cluster/leader': RequestOf<typeof contracts.transferLeadershipContract>;
  '/v1/hosts/{host}:drain': { readonly traffic?: boolean };
  '/v1/hosts/{host}:start-relay': Record<string, never>;
  '/v1/hosts/{host}:stop-relay': Record<string, never>;
  '/v1/hosts/{host}:undrain': Record<string, never>;
  '/v1/networks': RequestOf<typeof contracts.createNetworkContract>;
  '/v1/networks/{network}/endpoints': RequestOf<
    typeof contracts.createEndpointsContract
  >['endpoints'][number];
}

export interface PatchReplies {
  '/v1/cluster/backup-schedule': contracts.BackupSchedule;
  '/v1/cluster/defaults': ReplyOf<typeof contracts.networkDefaultsContract>;
  '/v1/hosts/{host}': contracts.HostView;
  '/v1/networks/{network}': ReplyOf<typeof contracts.updateNetworkContract>;
  '/v1/networks/{network}/services/{service}': contracts.ServiceView;
  '/v1/networks/{network}/endpoints/{endpoint}': AttachedEndpoint;
}

export interface DeleteReplies {
  '/v1/alerts/{alert}': ReplyOf<typeof contracts.removeAlertContract>;
  '/v1/cluster/alarms': ReplyOf<typeof contracts.clearAlarmContract>;
  '/v1/cluster/members/{member}': ReplyOf<typeof contracts.changeMembersContract>;
  '/v1/exclusions': ReplyOf<typeof contracts.includeContract>;
  '/v1/hosts/{host}': ReplyOf<typeof contracts.removeHostContract>;
  '/v1/hosts/{host}/forwards/{forward}': Record<string, never>;
  '/v1/join-tokens/{token}': ReplyOf<typeof contracts.revokeJoinTokenContract>;
  '/v1/leases/{lease}': ReplyOf<typeof contracts.revokeLeaseContract>;
  '/v1/networks/{network}': ReplyOf<typeof contracts.deleteNetworkContract>;
  '/v1/networks/{network}/devices/{device}': ReplyOf<typeof contracts.removeDeviceContract>;
  '/v1/networks/{network}/endpoints/{endpoint}': ReplyOf<typeof contracts.deleteEndpointContract>;
  '/v1/networks/{network}/policy/rules': ReplyOf<typeof contracts.changePolicyContract>;
  '/v1/networks/{network}/services/{service}': Changed;
  '/v1/networks/{network}/services/{service}/ports': ReplyOf<typeof contracts.publishPortsContract>;
  '/v1/tokens/{token}': Changed;
}
