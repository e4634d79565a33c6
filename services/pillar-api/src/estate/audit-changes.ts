import { AsyncLocalStorage } from 'node:async_hooks';
import { type Changed, pillarRef } from '@colonnade/audit';
import { AUDIT_MINION, EVENT_DATA, type Operation, parseEnv } from '@colonnade/contracts';
import type { OutboxDraft } from '@colonnade/estate-store';

/** Collects what a request changes, so that no handler of a batch can forget the audit. */
const collected = new AsyncLocalStorage<Changed[]>();

const VERBS: Readonly<Record<string, string>> = { 'pillar.created': 'create', 'pillar.deleted': 'delete' };

/** Runs a handler, and adds its changes to a list. The record of a request for one pillar names that pillar already. */
export function collectChanges<T>(
  { method, path }: Operation,
  into: Changed[] | undefined,
  handle: () => T,
): T {
  if (into === undefined || method === 'GET' || path.startsWith('/pillars')) return handle();
  return collected.run(into, handle);
}

/** Notes a stored change for the audit of the running request. */
export function noteChange(change: Changed): void {
  collected.getStore()?.push(change);
}

/** Notes the pillars that the events of a stored write name. */
export function notePillars(events: readonly OutboxDraft[]): void {
  for (const { type, data } of events) {
    if (!type.startsWith('pillar.')) continue;
    const {
      pid,
      name,
      tgt_type: tgtType,
      tgt_id: tgtId,
      pillarenv,
    } = EVENT_DATA['pillar.updated'].parse(data);
    noteChange({
      verb: VERBS[type] ?? 'update',
      objectRef: pillarRef({ pid, name, tgtType, tgtId }),
      ...minionNote(pillarenv),
    });
  }
}

/** For a pillar of one minion, the annotation that names the minion. A record's namespace says only `minion`. */
export function minionNote(pillarenv = ''): Pick<Changed, 'annotations'> {
  const env = parseEnv(pillarenv);
  return env.kind === 'minion' ? { annotations: { [AUDIT_MINION]: `${env.master}/${env.minionId}` } } : {};
}
