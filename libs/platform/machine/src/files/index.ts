// The one way to read and write files. ESLint refuses all others.
//
// A file that a setting or an option names, or that people edit, is read with `readText` or a function for its format. These
// take it as editors leave it, check it, and throw an error that names the setting, the file and the cause.

export * from './foreign-file';
export * from './journal';
export * from './own-file';
export * from './pem';
export * from './settings-file';
export * from './user-file';
export * from './write-file';
