// What commands say about a cluster that has too few managers, or has lost one.

export const advice = {
  one: 'If the only manager fails, nothing can be changed',
  two: 'With two managers, neither may fail; add a third',
  removed: "was a manager, and has the cluster's secrets until you replace them",
};
