import type { Vitals } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { viewTime } from '../estate/view-fields.ts';
import type { Finding } from './finding.ts';

type Store = Pick<EstateStore, 'listMasters' | 'listMinions'>;

/**
 * The masters with minions that have asked no merger for so long. Salt skips a pillar module that it cannot find, and
 * then only this silence shows that minions lack their pillars.
 * @throws ColonnadeError `unavailable`
 */
export async function findSilentMasters(
  store: Store,
  vitals: readonly Pick<Vitals, 'service' | 'requests'>[],
  limitMs: number,
): Promise<Finding[]> {
  const mergers = vitals.filter(({ service }) => service === 'pillar-merger');
  // An older merger does not tell whom it has answered.
  if (limitMs === 0 || mergers.length === 0 || mergers.some(({ requests }) => !requests)) return [];
  // A merger that restarted has forgotten its requests.
  const knownSinceMs = Math.max(...mergers.map(({ requests }) => requests?.since_ms ?? 0));
  const requests = mergers.flatMap((merger) => merger.requests?.last ?? []);
  const byMaster = Map.groupBy(requests, ({ master }) => master);
  const findings: Finding[] = [];
  for (const { id } of await store.listMasters()) {
    const sinceMs = Math.max(knownSinceMs, ...(byMaster.get(id) ?? []).map(({ at_ms }) => at_ms));
    if (Date.now() - sinceMs < limitMs) continue;
    if ((await store.listMinions({ master: id }, { after: undefined, limit: 1 })).rows.length === 0) continue;
    const title = `The master ${id} has asked for no pillar since ${viewTime(sinceMs)}`;
    const detail =
      'If Salt has lost the module, its minions run without their pillars. On the master, "salt-run pillar.show_pillar MINION" must show "bridge: ok". If the master is only quiet, raise MASTER_SILENCE_S.';
    findings.push({ check: 'silent_master', about: id, problem: { urgency: 'soon', title, detail } });
  }
  return findings;
}
