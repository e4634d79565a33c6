import { mkdirSync, readdirSync } from 'node:fs';
import { mkdir, readFile, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import {
  ColonnadeError,
  LIMITS,
  mergerRequestMinionRefresh,
  startCall,
  zMasterId,
  zMinionId,
} from '@colonnade/contracts';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import { replaceFile } from '@colonnade/service-kit/replace-file';
import type { HookRunnerConfig } from './config.ts';
import type { GenerationStore } from './store/generation-store.ts';
import type { Telemetry } from './telemetry.ts';

/**
 * The folder where hooks queue lists of minions to refresh. See `policy-generation-finished/50-salt-refresh-pillar`.
 */
export function getRefreshFolder(stateDir: string): string {
  return path.join(stateDir, 'refresh');
}

/**
 * Queues a list of minions, just as the shipped hook does.
 * @param minions names in the form `master/id`
 * @throws ColonnadeError `unavailable` if the file cannot be written
 */
export async function queueRefresh(
  stateDir: string,
  generation: string,
  minions: readonly string[],
): Promise<void> {
  const file = path.join(getRefreshFolder(stateDir), generation);
  try {
    await mkdir(path.dirname(file), { recursive: true, mode: 0o700 });
    const list = minions.map((minion) => `${minion}\n`).join('');
    await replaceFile(file, list, { mode: 0o666, draft: `${file}${DRAFT_SUFFIX}` });
  } catch (cause) {
    throw new ColonnadeError('unavailable', `cannot write the list of minions to refresh to ${file}`, {
      cause,
    });
  }
}

/** Whether a generation's refresh is still waiting to be sent to the masters. */
export async function isRefreshQueued(stateDir: string, generation: string): Promise<boolean> {
  return (await stat(path.join(getRefreshFolder(stateDir), generation)).catch(() => undefined)) !== undefined;
}

const BUDGET_MS = 5000;
/** The suffix of a list that is still being written. */
const DRAFT_SUFFIX = '.new';

type RefreshDeps = {
  config: Pick<HookRunnerConfig, 'stateDir' | 'refreshKeepMs'>;
  bus: Pick<Bus, 'request'>;
  store: Pick<GenerationStore, 'recordRefresh' | 'skippedRefreshes' | 'lookupRefreshes'>;
  telemetry: Telemetry;
  dateGuard: DateGuard;
};

/**
 * Tells the masters which minions to refresh, one list at a time. A list is removed only after all of its masters have
 * received it, so each master is notified at least once. A list that has waited too long is dropped and logged.
 * @throws the first failure. A bad list does not block the others, but an outage ends the round.
 */
export async function sendRefreshes(deps: RefreshDeps, signal: AbortSignal): Promise<void> {
  const folder = getRefreshFolder(deps.config.stateDir);
  // The folder is almost always empty, and listing it takes less time than waking another thread would.
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const entries = readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isFile());
  const names = entries.map(({ name }) => name).filter((name) => !name.endsWith(DRAFT_SUFFIX));
  deps.telemetry.setRefreshesPending(names.length);
  const failures: unknown[] = [];
  for (const name of names.sort()) {
    if (signal.aborted) break;
    try {
      await sendList(path.join(folder, name), deps);
    } catch (error) {
      if (error instanceof ColonnadeError && error.retryable) throw error;
      failures.push(error);
    }
  }
  deps.telemetry.setRefreshesPending(failures.length);
  if (failures.length > 0) throw failures[0];
}

async function sendList(
  file: string,
  { config, bus, store, telemetry, dateGuard }: RefreshDeps,
): Promise<void> {
  const generation = path.basename(file).slice(0, 64);
  const lines = (await readFile(file, 'utf8')).split('\n');
  const { due = [], skipped = [] } = Object.groupBy(lines, (line) =>
    store.skippedRefreshes.get(line) === generation ? 'skipped' : 'due',
  );
  const { byMaster, invalidCount } = parseRefreshList(due.join('\n'));
  const names = [...byMaster].flatMap(([master, ids]) => ids.map((id) => `${master}/${id}`));
  const count = names.length;
  const updated = names.filter((name) => store.lookupRefreshes.get(name)?.generation !== generation);
  // Masters repair lost refreshes only if the whole list was queued. If all were skipped, that would resume the loop.
  const queued = updated.length > 0 ? [...updated, ...skipped] : [];
  if (invalidCount > 0) telemetry.refreshUnreadable(generation, invalidCount);
  if ((dateGuard.trustedNowMs() ?? 0) - (await stat(file)).mtimeMs > config.refreshKeepMs) {
    store.recordRefresh(generation, 'dropped', queued);
    telemetry.refreshDropped(generation, count);
  } else {
    for (const [master, minions] of byMaster) {
      for (let i = 0; i < minions.length; i += LIMITS.refreshMinions) {
        const batch = minions.slice(i, i + LIMITS.refreshMinions);
        await bus.request(
          mergerRequestMinionRefresh,
          { master, generation, minions: batch },
          startCall(BUDGET_MS),
        );
      }
    }
    if (count > 0 || skipped.length > 0) store.recordRefresh(generation, 'notified', queued);
    if (count > 0) telemetry.refreshSent(generation, byMaster.size, count);
  }
  await rm(file);
}

/** Parses `master/minion` lines, skipping comments that start with `#`. Invalid lines are counted and ignored. */
export function parseRefreshList(text: string): {
  byMaster: ReadonlyMap<string, readonly string[]>;
  invalidCount: number;
} {
  const byMaster = new Map<string, Set<string>>();
  let invalidCount = 0;
  for (const line of text.split('\n').filter((candidate) => candidate !== '' && !candidate.startsWith('#'))) {
    const slash = line.indexOf('/');
    const master = zMasterId.safeParse(line.slice(0, Math.max(0, slash)));
    const minion = zMinionId.safeParse(line.slice(slash + 1));
    if (!master.success || !minion.success) {
      invalidCount += 1;
      continue;
    }
    const minions = byMaster.get(master.data) ?? new Set();
    byMaster.set(master.data, minions.add(minion.data));
  }
  return {
    byMaster: new Map([...byMaster].map(([master, minions]) => [master, [...minions]])),
    invalidCount,
  };
}
