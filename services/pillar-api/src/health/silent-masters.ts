import type { Vitals } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { viewTime } from '../estate/view-fields.ts';
import type { Finding } from './finding.ts';

type Store = Pick<EstateStore, 'listMasters' | 'listMinions'>;
type Heard = readonly Pick<Vitals, 'service' | 'served'>[];

/**
 * Finds masters that have minions but have not received a pillar for `limitMs`. Salt skips a pillar module that it
 * cannot find, so this silence is the only sign that minions are missing their pillars. The returned function throws
 * ColonnadeError `unavailable`.
 */
export function watchSilentMasters(store: Store, limitMs: number): (vitals: Heard) => Promise<Finding[]> {
  // The store does not record when a master was created, so those found by the first check count as old.
  let appearedMs: ReadonlyMap<string, number> | undefined;
  return async (vitals) => {
    const mergers = vitals.filter(({ service }) => service === 'pillar-merger');
    // An older merger does not report which masters it has answered.
    if (limitMs === 0 || mergers.length === 0 || mergers.some(({ served }) => !served)) return [];
    const masters = await store.listMasters();
    const known = appearedMs;
    appearedMs = new Map(masters.map(({ id }) => [id, known ? (known.get(id) ?? Date.now()) : 0]));
    // A merger that restarted has forgotten its requests.
    const startedMs = Math.max(...mergers.map(({ served }) => served?.since_ms ?? 0));
    const requests = mergers.flatMap((merger) => merger.served?.last ?? []);
    const byMaster = Map.groupBy(requests, ({ master }) => master);
    const findings: Finding[] = [];
    for (const [master, atMs] of appearedMs) {
      const sinceMs = Math.max(startedMs, atMs, ...(byMaster.get(master) ?? []).map(({ at_ms }) => at_ms));
      if (Date.now() - sinceMs < limitMs) continue;
      const { rows } = await store.listMinions({ master }, { after: undefined, limit: 1 });
      if (rows.length > 0) findings.push(describeSilence(master, sinceMs));
    }
    return findings;
  };
}

function describeSilence(master: string, sinceMs: number): Finding {
  const title = `The master ${master} has not received a pillar since ${viewTime(sinceMs)}`;
  const detail =
    'It has stopped asking, or is being refused. If Salt has lost the module, its minions run without their pillars. Try "salt-run pillar.show_pillar MINION" on the master, and check the log of pillar-merger. If the master is just idle, raise MASTER_SILENCE_S.';
  return { check: 'silent_master', about: master, problem: { urgency: 'soon', title, detail } };
}
