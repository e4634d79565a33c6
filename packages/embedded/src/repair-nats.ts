import path from 'node:path';
import { repairNatsServer, writeNatsRestarts } from '@colonnade/bus/repair';
import type { NatsRestarts } from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit/scheduling';
import type { NatsServer } from './servers/index.ts';
import type { ReportProgress } from './servers/tools.ts';
import type { Stack } from './stack.ts';

const CHECK_INTERVAL_MS = 5000;

export const getNatsRestartsFile = (dir: string): string => path.join(dir, 'logs', 'nats-restarts.json');

/** Kills a nats-server that needs a restart, so that `keepRunning` starts it again, until `signal` is aborted. */
export async function keepNatsWorking(
  stack: Stack,
  report: ReportProgress,
  signal: AbortSignal,
): Promise<void> {
  const servers = [
    ['nats', stack.nats],
    ['exchange', stack.exchange],
  ] as const;
  const records: (NatsRestarts | undefined)[] = [];
  let saved = '';
  while (!signal.aborted) {
    for (const [index, [server, nats]] of servers.entries()) {
      if (nats?.monitorPort === undefined) continue;
      const { monitorPort, storeDir, pid } = nats;
      const target = { server, monitorPort, storeDir, kill: async () => killIfCurrent(nats, pid) };
      records[index] = await repairNatsServer(target, records[index], { signal, report });
    }
    const current = JSON.stringify(records);
    // The brake is in memory, so a failure only delays the notice in `health`.
    if (current !== saved && !signal.aborted)
      saved = await writeNatsRestarts(getNatsRestartsFile(stack.dir), records).then(
        () => current,
        () => saved,
      );
    await pause(CHECK_INTERVAL_MS, signal);
  }
}

function killIfCurrent(nats: NatsServer, pid: number): boolean {
  try {
    // `nats.kill` would mark the exit as expected.
    return nats.pid === pid && process.kill(pid, 'SIGKILL');
  } catch {
    return false;
  }
}
