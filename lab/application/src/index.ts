// An ordinary application on booted hosts with systemd, Docker and the Debian package, through restarts, a restore and a power cut.

export {
  runApplication,
  stepNamesOf,
  type ApplicationOptions,
  type ApplicationReport,
} from './run';
export type { Distribution } from './systems';
