// Small pure helpers that every layer needs: text as users write it, and the clock as a port.

export * from './store-address';
export * from './text';
export * from './time';
