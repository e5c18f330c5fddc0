// Notices that `skein doctor` itself was held up. A missing answer then proves nothing.

import { kindOf } from '@skein/problems';
import { unknown, type Finding } from './finding';

const tickMs = 100;
/** Shorter delays are usual. */
const leastStallMs = 250;
/** Nearly the shortest timeout of a check. */
const mostHeldUpMs = 2_000;

const processorMs = (): number => (process.cpuUsage().user + process.cpuUsage().system) / 1_000;

/** Runs the checks, and takes back each diagnosis by a timeout if this process was held up. */
export async function unlessHeldUp(check: () => Promise<Finding[]>): Promise<Finding[]> {
  let heldUpMs = 0;
  let idleMs = performance.now() - processorMs();
  const measure = (): void => {
    const before = idleMs;
    idleMs = performance.now() - processorMs();
    if (idleMs - before > tickMs + leastStallMs) heldUpMs += idleMs - before - tickMs;
  };
  const timer = setInterval(measure, tickMs);
  const findings = await check().finally(() => clearInterval(timer));
  measure();
  return heldUpMs < mostHeldUpMs ? findings : findings.map(withoutGuess);
}

function withoutGuess(finding: Finding): Finding {
  const isGuess = finding.subject === undefined && kindOf(finding.problem)?.restsOnTimeout;
  const reason = 'this machine is too busy to wait for an answer. Try again later';
  return isGuess ? unknown(finding.check, reason) : finding;
}
