/** The folder for the logs of a test file. */
export function logsOf(testPath: string): string;
