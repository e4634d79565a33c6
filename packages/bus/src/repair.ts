// Restarts a nats-server that needs it, with a brake, and keeps the records that `health` shows.
import { readFile } from 'node:fs/promises';
import {
  decode,
  encodeOrdered,
  NATS_RESTART_BRAKE,
  type NatsRestarts,
  zNatsRestarts,
} from '@colonnade/contracts';
import { replaceFile } from '@colonnade/service-kit/replace-file';
import { pause } from '@colonnade/service-kit/scheduling';
import { CHECKS_TO_RESTART, findNatsFault } from './restart-rule.ts';

const CHECK_PAUSE_MS = 2000;
const zRecords = zNatsRestarts.array();

type RepairTarget = {
  server: NatsRestarts['server'];
  monitorPort: number;
  storeDir: string;
  /** Whether the rest of its cluster allows a restart now. */
  hasTurn?(): Promise<boolean>;
  /**
   * Sends SIGKILL, which loses nothing because every write is synced, and leaves the start to the supervisor.
   * @returns false if the server must be left alone
   */
  kill(): Promise<boolean>;
};

/** Forgets old restarts. After a jump of the date in either direction, they count as old. */
function dropOldRestarts(record: NatsRestarts | undefined): NatsRestarts | undefined {
  const times_ms = record?.times_ms.filter((atMs) => Math.abs(Date.now() - atMs) < NATS_RESTART_BRAKE.spanMs);
  return record && times_ms?.length ? { ...record, times_ms } : undefined;
}

/**
 * Checks a server, and restarts it if a fault lasts until its turn.
 * @param report receives a sentence for each restart, and when the brake engages
 * @returns the server's new record
 */
export async function repairNatsServer(
  target: RepairTarget,
  previous: NatsRestarts | undefined,
  { signal, report }: { signal: AbortSignal; report(text: string): void },
): Promise<NatsRestarts | undefined> {
  const { server, monitorPort, storeDir, hasTurn = async () => true } = target;
  const record = dropOldRestarts(previous);
  const { times_ms = [] } = record ?? {};
  for (let checks = 1; ; checks++) {
    const fault = await findNatsFault(monitorPort, storeDir);
    if (fault === undefined || signal.aborted) return record && { ...record, is_braked: false };
    const isConfirmed = checks >= CHECKS_TO_RESTART;
    const cause = fault === 'frozen' ? 'has stopped answering' : 'refuses writes although its disk has room';
    if (isConfirmed && times_ms.length >= NATS_RESTART_BRAKE.restarts) {
      if (!record?.is_braked) report(`${server} ${cause}, but has been restarted too often in the past hour`);
      return { server, fault, times_ms, is_braked: true };
    }
    if (isConfirmed && (await hasTurn())) {
      if (!(await target.kill())) return record;
      report(`restarting ${server}, which ${cause}`);
      return { server, fault, times_ms: [...times_ms, Date.now()], is_braked: false };
    }
    await pause(CHECK_PAUSE_MS, signal);
  }
}

/** Returns the servers that were restarted in the past hour. A missing or damaged file has none. */
export async function readNatsRestarts(file: string): Promise<NatsRestarts[]> {
  try {
    const records = decode(zRecords, await readFile(file, 'utf8'));
    return records.flatMap((record) => dropOldRestarts(record) ?? []);
  } catch {
    return [];
  }
}

/** pillar-api reads the file under its own account. */
export function writeNatsRestarts(
  file: string,
  records: readonly (NatsRestarts | undefined)[],
): Promise<void> {
  const text = encodeOrdered(
    zRecords,
    records.filter((record) => record !== undefined),
  );
  return replaceFile(file, text, { mode: 0o644, sync: false });
}
