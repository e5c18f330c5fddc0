// What only the upgrade from 0.7.0 needs. The next release deletes this folder and its callers.

export * from './ipam-requests';
export * from './reported-features';
export * from './snapshot-marks';
