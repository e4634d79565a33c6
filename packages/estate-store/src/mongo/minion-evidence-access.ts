import { ColonnadeError } from '@colonnade/contracts';
import type { EstateStore } from '../port.ts';
import type { MinionStateReads } from '../reads/minion-states.ts';
import type { Connection } from './connection.ts';
import { tryAddEvidenceCollections } from './schema.ts';

type EvidenceStore = MinionStateReads & Pick<EstateStore, 'recordMinionEvidence'>;

/** Until the user's role covers the evidence about minions, reads find nothing and writes are put off. */
export function withOptionalEvidenceCollections(
  connection: Connection,
  store: EvidenceStore,
): EvidenceStore & Pick<EstateStore, 'canStoreEvidence'> {
  const { rights } = connection;
  const findNothing = async (keys: readonly unknown[]) => keys.map(() => undefined);
  return {
    async canStoreEvidence() {
      rights.canAccessEvidence = await connection.use(() => tryAddEvidenceCollections(connection.db));
      return rights.canAccessEvidence;
    },
    getMinionStates: (incarnation, minions) =>
      rights.canAccessEvidence ? store.getMinionStates(incarnation, minions) : findNothing(minions),
    getMasterReports: (incarnation, masters) =>
      rights.canAccessEvidence ? store.getMasterReports(incarnation, masters) : findNothing(masters),
    getCredentials: (incarnation, ids) =>
      rights.canAccessEvidence ? store.getCredentials(incarnation, ids) : findNothing(ids),
    getRefusedMinions: async (...args) =>
      rights.canAccessEvidence ? await store.getRefusedMinions(...args) : [],
    countMinionStates: async (...args) =>
      rights.canAccessEvidence ? await store.countMinionStates(...args) : 0,
    findMinionStates: async (...args) =>
      rights.canAccessEvidence ? await store.findMinionStates(...args) : [],
    getReportedGeneration: async (incarnation) =>
      rights.canAccessEvidence ? await store.getReportedGeneration(incarnation) : undefined,
    async recordMinionEvidence(evidence) {
      if (rights.canAccessEvidence) return await store.recordMinionEvidence(evidence);
      throw new ColonnadeError(
        'unavailable',
        "pillar-api's MongoDB role doesn't cover the states of minions yet",
      );
    },
  };
}
