import { ColonnadeError } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { Metrics } from '@colonnade/service-kit';

/** Background jobs back off for up to this long between their attempts. */
const NEXT_WRITE_MS = 30_000;

/**
 * Returns the store with its writes recorded in a flow. A store that is locked or full still answers reads and pings,
 * so only its writes show the outage.
 */
export function watchWrites(store: EstateStore, flows: Pick<Metrics, 'flow'>): EstateStore {
  const flow = flows.flow('store');
  const watched =
    <Given extends unknown[], Result>(write: (...given: Given) => Promise<Result>) =>
    async (...given: Given): Promise<Result> => {
      try {
        const result = await write(...given);
        flow.recovered();
        return result;
      } catch (thrown) {
        if (thrown instanceof ColonnadeError && thrown.code === 'unavailable')
          flow.failed(thrown, NEXT_WRITE_MS);
        throw thrown;
      }
    };
  return {
    ...store,
    write: watched(store.write),
    acquireLease: watched(store.acquireLease),
    noteTokenUse: watched(store.noteTokenUse),
    // An outdated MongoDB role refuses only these writes, and has a check of its own.
    noteMinions: store.canKeepEvidence === undefined ? watched(store.noteMinions) : store.noteMinions,
  };
}
