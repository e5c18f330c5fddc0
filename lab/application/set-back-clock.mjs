// Shows an agent a wall clock that goes back an hour. Load it with `node --import`, and create
// /run/clock-set-back for the step.
//
// The booted hosts share the wall clock of this machine. Time namespaces do not cover that clock,
// and libfaketime does not reach programs in Go. So this file changes `Date.now`, and relays
// Docker's socket to change the times that the engine has recorded since the step.

import { rmSync, statSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';

const hourMs = 3_600_000;
const relaySocket = '/run/clock-relay.sock';
const realNow = Date.now;

function shownMs(realMs) {
  const { mtimeMs = Infinity } = statSync('/run/clock-set-back', { throwIfNoEntry: false }) ?? {};
  return realMs >= mtimeMs ? realMs - hourMs : realMs;
}

/** Each time keeps its length, so the framing of HTTP stays valid. */
async function* withShownTimes(chunks) {
  for await (const chunk of chunks) {
    const text = chunk
      .toString('latin1')
      .replaceAll(/(?<="timeNano":)\d{13}/g, (ms) => shownMs(Number(ms)))
      .replaceAll(/20\d\d-\d\d-\d\dT[\d:]{8}\.\d{3}/g, (time) =>
        new Date(shownMs(Date.parse(`${time}Z`))).toISOString().slice(0, -1),
      );
    yield Buffer.from(text, 'latin1');
  }
}

Date.now = () => shownMs(realNow());
// The agent's child processes outlive it, so they must not load this file.
delete process.env.NODE_OPTIONS;
process.env.SKEIN_DOCKER_SOCKET = relaySocket;
rmSync(relaySocket, { force: true });
createServer((agent) => {
  pipeline(agent, connect('/run/docker.sock'), withShownTimes, agent, () => undefined);
})
  .listen(relaySocket)
  .unref();
