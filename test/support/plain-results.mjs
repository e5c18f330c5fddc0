// Removes the error objects from Jest's results, whose messages stay. An error of `execFileSync`
// refers to itself, and `--json` would then lose the results of all files.

export default function plainResults(results) {
  for (const test of results.testResults.flatMap((file) => file.testResults))
    test.failureDetails = [];
  return results;
}
