// A registry of 0.7.0 tells an agent's release by these features. Without them it would send a
// reduced share, and release the addresses of stopped containers.

export const featuresForPreviousRelease = [
  'auto-services',
  'discovery',
  'records',
  'rest',
  'resume',
  'small-mtu',
  'spares',
] as const;
