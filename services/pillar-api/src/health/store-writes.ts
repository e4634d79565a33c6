import { ColonnadeError } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { Metrics } from '@colonnade/service-kit';

/** Background jobs back off for up to this long between their attempts. */
const NEXT_WRITE_MS = 30_000;

/**
 * Returns the store with its writes recorded in a flow. A store that is locked or full still answers reads and pings,
 * so only its writes show the outage.
 */
export function withWriteHealthTracking(store: EstateStore, metrics: Pick<Metrics, 'flow'>): EstateStore {
  const flow = metrics.flow('store');
  const isSqlite = store.file !== undefined;
  /** After a transaction fails, only another transaction counts as a recovery until this time. */
  let failingUntilMs = 0;
  /** @param needsTransaction whether a call with this result, or a failed one without any, needed a transaction */
  const watchWrite =
    <Args extends unknown[], Result>(
      write: (...args: Args) => Promise<Result>,
      needsTransaction: (result?: Result) => boolean = () => true,
    ) =>
    async (...args: Args): Promise<Result> => {
      try {
        const result = await write(...args);
        if (needsTransaction(result)) failingUntilMs = 0;
        if (performance.now() >= failingUntilMs) flow.recordRecovery();
        return result;
      } catch (error) {
        if (!(error instanceof ColonnadeError) || error.code !== 'unavailable') throw error;
        if (needsTransaction()) failingUntilMs = performance.now() + 2 * NEXT_WRITE_MS;
        flow.recordFailure(error, NEXT_WRITE_MS);
        throw error;
      }
    };
  return {
    ...store,
    write: watchWrite(store.write),
    // MongoDB needs no transaction for these two, and SQLite writes nothing for a lease that it refuses.
    acquireLease: watchWrite(store.acquireLease, (lease) => isSqlite && lease !== undefined),
    recordTokenUse: watchWrite(store.recordTokenUse, () => isSqlite),
    recordMinionEvidence: watchWrite(store.recordMinionEvidence),
  };
}
