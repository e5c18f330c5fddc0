// What commands say about a cluster that has too few managers to lose one.

export const advice = {
  one: 'If the only manager fails, nothing can be changed',
  two: 'With two managers, neither may fail; add a third',
};
