import { scanFolderForSecrets } from '@colonnade/test-support/secret-leaks';
import { readEvents, type StreamedEvent } from '@colonnade/test-support/streams';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type RunHistory, recordViolation } from '../history.ts';
import type { ObservedSystem } from '../system.ts';
import { checkAuditLog } from './audit-log.ts';
import { type GroundTruth, readGroundTruth } from './ground-truth.ts';
import { checkHealth } from './health.ts';
import { checkLinearizability } from './linearizability.ts';
import { checkMerges } from './merges.ts';
import { checkEvents, checkWrites } from './writes.ts';

const RELAY_TIMEOUT_MS = 30_000;

/**
 * Checks a run against Colonnade's promises: acknowledged writes were stored, reads were correct, and no secret reached
 * a file. Failures are added to the history's violations.
 * @returns counts of the items checked, with the estate's stored versions and events
 */
export async function checkRun(
  system: ObservedSystem,
  history: RunHistory,
  { canary, report }: { canary: string; report: (text: string) => void },
): Promise<{ checked: Record<string, number>; truth: GroundTruth; events: StreamedEvent[] }> {
  const { events, truth } = await readFinalState(system, history);
  checkWrites(history, truth);
  checkMerges(history, truth);
  const checked: Record<string, number> = {
    versions: [...truth.values()].flat().length,
    events: checkEvents(history, truth, events),
    outages: checkHealth(history),
  };
  report(`checked ${checked.versions} versions and ${checked.events} events; checking the audit log`);
  checked.records = await checkAuditLog(history, system.observer, system.auditLog);
  report(`checked ${checked.records} records; checking linearizability`);
  checked.registers = await checkLinearizability(history, truth);
  checked.files = await checkLeaks(history, system.folders, canary);
  return { checked, truth, events };
}

/**
 * Reads the events and the estate once the relay has published the last write. That may be a write that got no response
 * and is newer than every acknowledged one.
 */
async function readFinalState(
  system: ObservedSystem,
  history: RunHistory,
): Promise<{ events: StreamedEvent[]; truth: GroundTruth }> {
  const acknowledgedTicks = history.operations
    .filter((operation) => operation.kind !== 'read')
    .map((operation) => operation.tick ?? 0);
  for (let lastTick = Math.max(0, ...acknowledgedTicks); ;) {
    const events = await readEventsUpTo(lastTick, system, history);
    const truth = await readGroundTruth(system.directApi, history, events);
    const newestTick = Math.max(lastTick, ...[...truth.values()].flat().map(({ tick }) => tick));
    if (newestTick === lastTick || newestTick <= (events.at(-1)?.tick ?? 0)) return { events, truth };
    lastTick = newestTick;
  }
}

async function readEventsUpTo(
  lastTick: number,
  system: ObservedSystem,
  history: RunHistory,
): Promise<StreamedEvent[]> {
  let events: StreamedEvent[] = [];
  const isComplete = async () => {
    events = await readEvents(system.observer);
    return (events.at(-1)?.tick ?? 0) >= lastTick;
  };
  await waitFor('the last event', isComplete, { limitMs: RELAY_TIMEOUT_MS, everyMs: 250 }).catch(
    (error: Error) => recordViolation(history, 'lost event', error.message),
  );
  return events;
}

/**
 * Searches every file under these folders for the canary.
 * @returns the number of files searched
 */
export async function checkLeaks(
  history: RunHistory,
  folders: readonly string[],
  canary: string,
): Promise<number> {
  let total = 0;
  for (const folder of folders) {
    const { files, leaks } = await scanFolderForSecrets(folder, [canary]);
    total += files;
    for (const leak of leaks) recordViolation(history, 'leak', leak);
  }
  return total;
}
