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
import { readClock } from './states/record.ts';

type Deps = {
  store: EstateStore;
  bus: Pick<Bus, 'request' | 'getConnectionId' | 'isConnected'>;
  /** False while the store may be another installation's. */
  canWrite(): boolean;
};

export type SecretUseKeeper = ReturnType<typeof createSecretUseKeeper>;

const GENERATION_BUDGET_MS = 5000;

export function createSecretUseKeeper({ store, bus, canWrite }: Deps) {
  /** The connection on which every report has been stored. A merger may have served and died at any other time. */
  let trustedConnection: string | undefined;
  let losses = 0;
  let voidedAtMs = Number.NEGATIVE_INFINITY;

  /** Call this before relying on a record. */
  async function voidIfDoubtful(): Promise<void> {
    const connection = bus.getConnectionId();
    if (!canWrite()) return distrust();
    if (connection === trustedConnection) return;
    const lossesBefore = losses;
    const startedMs = performance.now();
    await voidSecretUses(store, (await readClock(store)).tick);
    voidedAtMs = startedMs;
    if (losses === lossesBefore) trustedConnection = connection;
  }

  /** Call this if a report was turned away. */
  function distrust(): void {
    losses += 1;
    trustedConnection = undefined;
  }

  async function recordLoss(msAgo: number): Promise<void> {
    if (voidedAtMs < performance.now() - msAgo) distrust();
    await voidIfDoubtful();
  }

  async function record(uses: readonly SecretUseReport[]): Promise<void> {
    try {
      await voidIfDoubtful();
      const clock = await readClock(store);
      await store.recordMinionEvidence({ clock, nowMs: Date.now(), uses });
      const timely = uses.filter((report) => report.clock === clock.tick);
      // A rotation may have been written, and its users listed, while the reports waited for the store.
      if (timely.length > 0 && (await readClock(store)).tick !== clock.tick)
        await store.recordMinionEvidence({ clock, nowMs: Date.now(), overtakenUses: timely });
    } catch (error) {
      distrust();
      throw error;
    }
  }

  /** Has hook-runner compile the minions whose digests a report may have changed. */
  async function requestGenerations(): Promise<'more' | undefined> {
    if (!bus.isConnected()) return undefined;
    await voidIfDoubtful();
    if (!canWrite()) return undefined;
    const rows = await store.findUncheckedSecretUses(LIMITS.pageRows);
    if (rows.length === 0) return undefined;
    const minions = rows.map(({ master, id }) => ({ master, id }));
    try {
      await bus.request(hooksRequestGeneration, { all: false, minions }, startCall(GENERATION_BUDGET_MS));
    } catch (error) {
      // hook-runner is optional, and has a health check of its own.
      if (error instanceof ColonnadeError && error.retryable) return undefined;
      throw error;
    }
    const checkedUses = rows.map(({ master, id, uncheckedAtMs }) => ({ master, id, uncheckedAtMs }));
    await store.recordMinionEvidence({ clock: await readClock(store), nowMs: Date.now(), checkedUses });
    return rows.length === LIMITS.pageRows ? 'more' : undefined;
  }

  return { voidIfDoubtful, distrust, record, recordLoss, requestGenerations };
}
