import { once } from 'node:events';
import { ColonnadeError } from '@colonnade/contracts';
import { SILENCE_S } from '../backup/manifest.ts';
import { type Installation, type Instance, instancesOf, nameOf, reachable } from '../installation.ts';
import { CONFIG_ROOT, type Part } from '../parts.ts';
import { runtimeOf } from './install.ts';
import { startOn } from './shell.ts';

const HEARTBEAT_INTERVAL_MS = 10_000;

/**
 * Stops some parts until the result is disposed of. Each host restarts them by itself if this process dies or loses its
 * connection.
 * @throws ColonnadeError `unavailable`, also on disposal if a part did not stay stopped
 */
export async function pause(site: Installation, parts: readonly Part[]): Promise<AsyncDisposableStack> {
  await using stack = new AsyncDisposableStack();
  const attempts = reachable(site, instancesOf(site, parts)).map(async (instance) =>
    stack.use(await pauseInstance(site, instance)),
  );
  await Promise.allSettled(attempts);
  await Promise.all(attempts);
  return stack.move();
}

async function pauseInstance(site: Installation, instance: Instance): Promise<AsyncDisposable> {
  const [name, host] = [nameOf(instance), instance.host];
  const runtime = runtimeOf(site, host);
  const lock = `${CONFIG_ROOT}/${name}.paused`;
  const script = `exec 9>${lock}
flock -n 9 || { echo 'another backup is running' >&2; exit 1; }
trap '' HUP PIPE; trap '${runtime.start(name)} >/dev/null 2>&1; rm -f ${lock}' EXIT
${runtime.stop(name)} >&2; echo stopped
while timeout ${SILENCE_S} sh -c 'read -r beat'; do :; done`;
  const { input, output, ended } = startOn(site, host, script);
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
