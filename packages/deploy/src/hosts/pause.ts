import { once } from 'node:events';
import { ColonnadeError } from '@colonnade/contracts';
import { PAUSE_HEARTBEAT_TIMEOUT_S } from '../backup/manifest.ts';
import {
  filterReachable,
  getInstanceName,
  type Installation,
  type Instance,
  listInstances,
} from '../installation.ts';
import { CONFIG_ROOT, type Part } from '../parts.ts';
import { getHostRuntime } from './install.ts';
import { startOnHost } from './shell.ts';

const HEARTBEAT_INTERVAL_MS = 10_000;

/**
 * Stops some parts until the result is disposed of. Each host restarts them by itself if this process dies or loses its
 * connection.
 * @throws ColonnadeError `unavailable`, also on disposal if a part did not stay stopped
 */
export async function pauseParts(site: Installation, parts: readonly Part[]): Promise<AsyncDisposableStack> {
  await using stack = new AsyncDisposableStack();
  const attempts = filterReachable(site, listInstances(site, parts)).map(async (instance) =>
    stack.use(await pauseInstance(site, instance)),
  );
  await Promise.allSettled(attempts);
  await Promise.all(attempts);
  return stack.move();
}

async function pauseInstance(site: Installation, instance: Instance): Promise<AsyncDisposable> {
  const name = getInstanceName(instance);
  const host = instance.host;
  const runtime = getHostRuntime(site, host);
  const lock = `${CONFIG_ROOT}/${name}.paused`;
  const script = `exec 9>${lock}
flock -n 9 || { echo 'another backup is running' >&2; exit 1; }
trap '' HUP PIPE; trap '${runtime.start(name)} >/dev/null 2>&1; rm -f ${lock}' EXIT
${runtime.stop(name)} >&2; echo stopped
while timeout ${PAUSE_HEARTBEAT_TIMEOUT_S} sh -c 'read -r beat'; do :; done`;
  const { input, output, ended } = startOnHost(site, host, script);
  let hasEnded = false;
  const heartbeatTimer = setInterval(() => input.write('\n'), HEARTBEAT_INTERVAL_MS);
  const finished = ended.finally(() => {
    hasEnded = true;
    clearInterval(heartbeatTimer);
  });
  await Promise.race([once(output, 'data'), finished]);
  return {
    async [Symbol.asyncDispose]() {
      if (hasEnded)
        throw new ColonnadeError('unavailable', `${host}: the connection broke, and ${name} started again`);
      input.end();
      await finished;
    },
  };
}
