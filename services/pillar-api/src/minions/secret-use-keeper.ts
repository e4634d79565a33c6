// Stores the mergers' reports of use, and stops trusting the records whenever one may have been lost. See
// docs/decisions/pillars.md.
import type { Bus } from '@colonnade/bus';
import {
  ColonnadeError,
  hooksRequestGeneration,
  LIMITS,
  type SecretUseReport,
  startCall,
} from '@colonnade/contracts';
import { type EstateStore, voidSecretUses } from '@colonnade/estate-store';
import type { MinionKey } from './reach.ts';
import { readClock } from './states/record.ts';

type Deps = {
  store: EstateStore;
  bus: Pick<Bus, 'request' | 'isConnected'>;
  /** False while the store may be another installation's. */
  canWrite(): boolean;
};

export type SecretUseKeeper = ReturnType<typeof createSecretUseKeeper>;

const GENERATION_BUDGET_MS = 5000;

export function createSecretUseKeeper({ store, bus, canWrite }: Deps) {
  let isEpochChecked = false;
  let voidedAtMs = Number.NEGATIVE_INFINITY;

  async function startEpoch(): Promise<void> {
    const startedMs = performance.now();
    await voidSecretUses(store, await readClock(store));
    voidedAtMs = startedMs;
    await findUnrefreshedEpoch();
  }

  /** Call this before relying on a record. A store that is new, migrated or restored lacks some reports. */
  async function voidIfDoubtful(): Promise<void> {
    if (!canWrite()) isEpochChecked = false;
    else if (!isEpochChecked) {
      const { incarnation } = await readClock(store);
      if (!(await store.readMetadata('secret-use-epoch'))?.endsWith(`:${incarnation}`)) await startEpoch();
      isEpochChecked = true;
    }
  }

  async function recordLoss(msAgo: number): Promise<void> {
    if (voidedAtMs < performance.now() - msAgo) await startEpoch();
  }

  /** If this fails, the merger repeats the reports. */
  async function record(uses: readonly SecretUseReport[], seenUseCount?: number): Promise<void> {
    await voidIfDoubtful();
    const clock = await readClock(store);
    await store.recordMinionEvidence({ clock, nowMs: Date.now(), uses, seenUseCount });
    const timely = uses.filter((report) => report.clock === clock.tick);
    // A rotation may have been written, and its users listed, while the reports waited for the store.
    if (timely.length > 0 && (await readClock(store)).tick !== clock.tick)
      await store.recordMinionEvidence({ clock, nowMs: Date.now(), overtakenUses: timely });
  }

  /** Returns the epoch if hook-runner has yet to compile the minions for it. An estate without lookups needs no run. */
  async function findUnrefreshedEpoch(): Promise<string | undefined> {
    const epoch = await store.readMetadata('secret-use-epoch');
    if (epoch === (await store.readMetadata('secret-use-refreshed-epoch'))) return undefined;
    if (await store.hasLookups()) return epoch;
    await store.writeMetadata('secret-use-refreshed-epoch', epoch);
    return undefined;
  }

  /**
   * @param minions all of them, if undefined
   * @returns false if hook-runner doesn't answer. It is optional, and has a health check of its own
   */
  async function requestGeneration(minions?: MinionKey[]): Promise<boolean> {
    try {
      const call = { ...startCall(GENERATION_BUDGET_MS), user: 'pillar-api' };
      await bus.request(hooksRequestGeneration, { all: false, ...(minions && { minions }) }, call);
      return true;
    } catch (error) {
      if (error instanceof ColonnadeError && error.retryable) return false;
      throw error;
    }
  }

  /** Has hook-runner compile the minions whose digests a new epoch or a report may have changed. */
  async function requestGenerations(): Promise<'more' | undefined> {
    if (!bus.isConnected()) return undefined;
    await voidIfDoubtful();
    if (!canWrite()) return undefined;
    const epoch = await findUnrefreshedEpoch();
    if (epoch !== undefined) {
      if (!(await requestGeneration())) return undefined;
      await store.writeMetadata('secret-use-refreshed-epoch', epoch);
    }
    const rows = await store.findUncheckedSecretUses(LIMITS.pageRows);
    const minions = rows.map(({ master, id }) => ({ master, id }));
    if (rows.length === 0 || !(await requestGeneration(minions))) return undefined;
    const checkedUses = rows.map(({ master, id, uncheckedAtMs }) => ({ master, id, uncheckedAtMs }));
    await store.recordMinionEvidence({ clock: await readClock(store), nowMs: Date.now(), checkedUses });
    return rows.length === LIMITS.pageRows ? 'more' : undefined;
  }

  return { voidIfDoubtful, record, recordLoss, requestGenerations };
}
