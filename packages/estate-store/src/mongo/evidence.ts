import { ColonnadeError } from '@colonnade/contracts';
import type { EstateStore } from '../port.ts';
import type { StateReads } from '../reads/minion-states.ts';
import type { Connection } from './connection.ts';
import { addEvidence } from './schema.ts';

type Evidence = StateReads & Pick<EstateStore, 'noteMinions'>;

/** Until the user's role covers the evidence about minions, reads find nothing and writes are put off. */
export function guardEvidence(
  connection: Connection,
  store: Evidence,
): Evidence & Pick<EstateStore, 'canKeepEvidence'> {
  const { rights } = connection;
  const none = async (keys: readonly unknown[]) => keys.map(() => undefined);
  return {
    async canKeepEvidence() {
      rights.toEvidence = await connection.use(() => addEvidence(connection.db));
      return rights.toEvidence;
    },
    getMinionStates: (of, minions) =>
      rights.toEvidence ? store.getMinionStates(of, minions) : none(minions),
    getMasterReports: (of, masters) =>
      rights.toEvidence ? store.getMasterReports(of, masters) : none(masters),
    getCredentials: (of, ids) => (rights.toEvidence ? store.getCredentials(of, ids) : none(ids)),
    getRefusedMinions: async (...asked) => (rights.toEvidence ? await store.getRefusedMinions(...asked) : []),
    countMinionStates: async (...asked) => (rights.toEvidence ? await store.countMinionStates(...asked) : 0),
    findMinionStates: async (...asked) => (rights.toEvidence ? await store.findMinionStates(...asked) : []),
    getReportedGeneration: async (of) =>
      rights.toEvidence ? await store.getReportedGeneration(of) : undefined,
    async noteMinions(notes) {
      if (rights.toEvidence) return await store.noteMinions(notes);
      throw new ColonnadeError(
        'unavailable',
        "pillar-api's MongoDB role doesn't cover the states of minions yet",
      );
    },
  };
}
