import { ColonnadeError } from '@colonnade/contracts';
import type { EstateStore } from '../port.ts';
import type { MinionStateReads } from '../reads/minion-states.ts';
import type { Connection } from './connection.ts';
import { addEvidenceCollections } from './schema.ts';

type EvidenceStore = MinionStateReads & Pick<EstateStore, 'noteMinions'>;

/** Until the user's role covers the evidence about minions, reads find nothing and writes are put off. */
export function guardEvidence(
  connection: Connection,
  store: EvidenceStore,
): EvidenceStore & Pick<EstateStore, 'canKeepEvidence'> {
  const { rights } = connection;
  const findNothing = async (keys: readonly unknown[]) => keys.map(() => undefined);
  return {
    async canKeepEvidence() {
      rights.toEvidence = await connection.use(() => addEvidenceCollections(connection.db));
      return rights.toEvidence;
    },
    getMinionStates: (incarnation, minions) =>
      rights.toEvidence ? store.getMinionStates(incarnation, minions) : findNothing(minions),
    getMasterReports: (incarnation, masters) =>
      rights.toEvidence ? store.getMasterReports(incarnation, masters) : findNothing(masters),
    getCredentials: (incarnation, ids) =>
      rights.toEvidence ? store.getCredentials(incarnation, ids) : findNothing(ids),
    getRefusedMinions: async (...args) => (rights.toEvidence ? await store.getRefusedMinions(...args) : []),
    countMinionStates: async (...args) => (rights.toEvidence ? await store.countMinionStates(...args) : 0),
    findMinionStates: async (...args) => (rights.toEvidence ? await store.findMinionStates(...args) : []),
    getReportedGeneration: async (incarnation) =>
      rights.toEvidence ? await store.getReportedGeneration(incarnation) : undefined,
    async noteMinions(notes) {
      if (rights.toEvidence) return await store.noteMinions(notes);
      throw new ColonnadeError(
        'unavailable',
        "pillar-api's MongoDB role doesn't cover the states of minions yet",
      );
    },
  };
}
