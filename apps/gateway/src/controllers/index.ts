// The controllers of the API and their routes, in the order of the documentation.

import type { TaggedRoute } from '../routes/route';
import { routesOf } from '../routes/route.decorator';
import { AccessController } from './access.controller';
import { AddressesController } from './addresses.controller';
import { AlertsController } from './alerts.controller';
import { BackupCopiesController } from './backup-copies.controller';
import { BackupScheduleController } from './backup-schedule.controller';
import { ClusterTestsController } from './cluster-tests.controller';
import { ClusterController } from './cluster.controller';
import { ConfigurationController } from './configuration.controller';
import { DevicesController } from './devices.controller';
import { EndpointsController } from './endpoints.controller';
import { EnrolmentsController } from './enrolments.controller';
import { FlowsController } from './flows.controller';
import { ForwardsController } from './forwards.controller';
import { HistoryController } from './history.controller';
import { HostKeysController } from './host-keys.controller';
import { HostsController } from './hosts.controller';
import { JoinTokensController } from './join-tokens.controller';
import { KvController } from './kv.controller';
import { LeasesController } from './leases.controller';
import { ManagersController } from './managers.controller';
import { MetricsController } from './metrics.controller';
import { NetworkDefaultsController } from './network-defaults.controller';
import { NetworksController } from './networks.controller';
import { ReachabilityController } from './reachability.controller';
import { RecordsController } from './records.controller';
import { ReplicasController } from './replicas.controller';
import { PoliciesController } from './policies.controller';
import { PortsController } from './ports.controller';
import { ProblemsController } from './problems.controller';
import { RuntimesController } from './runtimes.controller';
import { ServicesController } from './services.controller';
import { TokensController } from './tokens.controller';

export const apiControllers = [
  NetworksController,
  RuntimesController,
  NetworkDefaultsController,
  BackupScheduleController,
  ConfigurationController,
  AddressesController,
  EndpointsController,
  ForwardsController,
  ServicesController,
  PortsController,
  FlowsController,
  PoliciesController,
  DevicesController,
  RecordsController,
  HostsController,
  HostKeysController,
  ManagersController,
  ReachabilityController,
  JoinTokensController,
  EnrolmentsController,
  TokensController,
  AccessController,
  ProblemsController,
  AlertsController,
  HistoryController,
  ClusterController,
  ClusterTestsController,
  ReplicasController,
  BackupCopiesController,
  MetricsController,
  KvController,
  LeasesController,
];

export const routes: readonly TaggedRoute[] = apiControllers.flatMap(routesOf);
