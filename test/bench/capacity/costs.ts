import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Stack } from '@colonnade/embedded';
import type { BenchRow } from '../figure.ts';
import { computeSpread } from '../measure.ts';
import { readProcessCpuUs } from '../support/cpu-time.ts';
import { readResidentMiB } from '../support/memory.ts';

/** The size of the measured storm. `workers` is per master. */
export const STORM = { masters: 50, workers: 5, minions: 10_000 };

const SINK_FLUSH_MS = 2000;

/**
 * Starts measuring the cost of a storm against one merger, in a stack that has an exchange.
 * @returns a function to call with the storm's duration in seconds once it is over
 */
export function measureCosts(
  stack: Stack,
  cache: 'cold' | 'warm',
): (durationS: number) => Promise<BenchRow[]> {
  const servers = {
    Redis: stack.redis.pid,
    'pillar-merger': stack.mergers[0]?.pid ?? 0,
    'crypto-kms': stack.kms.pid,
    NATS: stack.nats.pid,
    'audit-sink': stack.sink.pid,
  };
  const before = Object.entries({ ...servers, client: process.pid }).map(([name, pid]) => ({
    name,
    pid,
    us: readProcessCpuUs(pid),
  }));
  const buildRow = (what: string, unit: string, value: number): BenchRow => ({
    what: `${cache} storm: ${what}`,
    unit,
    better: 'lower',
    ours: computeSpread([value]),
  });
  const buildSumRow = (what: string, unit: string, parts: (readonly [string, number])[]): BenchRow => ({
    ...buildRow(
      what,
      unit,
      parts.reduce((total, [, value]) => total + value, 0),
    ),
    parts: Object.fromEntries(parts),
  });
  return async (durationS) => {
    await sleep(SINK_FLUSH_MS);
    const cpuUsage = before.map(
      ({ name, pid, us }) => [name, (readProcessCpuUs(pid) - us) / STORM.minions] as const,
    );
    const cpuRow = buildSumRow('processor time a minion', 'µs', cpuUsage);
    if (cache === 'warm') {
      const others = {
        'pillar-api': stack.api.pid,
        'hook-runner': stack.hooks.pid,
        exchange: stack.exchange?.pid ?? 0,
      };
      const memory = Object.entries({ ...servers, ...others }).map(
        async ([name, pid]) => [name, await readResidentMiB(pid)] as const,
      );
      return [cpuRow, buildSumRow('memory', 'MiB', await Promise.all(memory))];
    }
    const records = (await readFile(stack.auditLog, 'utf8'))
      .split('\n')
      .filter((line) => line.includes('/bridge/'));
    const recordBytes = Buffer.byteLength(records.join('\n')) / records.length;
    return [buildRow('time', 's', durationS), cpuRow, buildRow('audit record', 'bytes', recordBytes)];
  };
}
