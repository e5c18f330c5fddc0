// Reads what users write in files, settings and options.

export * from './store-address';
export * from './text';
