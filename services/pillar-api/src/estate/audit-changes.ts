import { AsyncLocalStorage } from 'node:async_hooks';
import { type Changed, pillarRef } from '@colonnade/audit';
import {
  AUDIT_AUTHOR,
  AUDIT_ENVIRONMENT,
  AUDIT_MINION,
  AUDIT_MOVE,
  AUDIT_PROPOSAL,
  AUDIT_REASON,
  AUDIT_RESTORED,
  AUDIT_RESULT,
  EVENT_DATA,
  type Operation,
  parseEnv,
} from '@colonnade/contracts';
import type { Mutation, OutboxDraft } from '@colonnade/estate-store';
import { currentNote } from './reasons.ts';

/** Collects a request's changes, so that a batch handler cannot forget to audit them. */
const collected = new AsyncLocalStorage<Changed[]>();

/** The request's annotations that the record of each of its changes repeats. */
const INHERITED = [AUDIT_RESULT, AUDIT_PROPOSAL, AUDIT_AUTHOR, AUDIT_REASON];

type Place = { pillarenv: string; name: string };

const VERBS: Readonly<Record<string, string>> = { 'pillar.created': 'create', 'pillar.deleted': 'delete' };

/** The audit resource of each kind of record, other than a pillar, that a proposal can write. */
const RESOURCES: Readonly<Record<string, string>> = {
  collection: 'collections',
  inventory: 'inventories',
  master: 'masters',
  minion: 'minions',
  protection: 'protections',
  repository: 'repositories',
  schema: 'schemas',
};

export const RESTORE_NOTE = { [AUDIT_RESTORED]: 'true' };

/**
 * Runs a handler and adds its changes to `into`. Skips single-pillar requests, whose audit record already names the
 * pillar.
 */
export function collectChanges<T>(
  { method, path }: Operation,
  into: Changed[] | undefined,
  handle: () => T,
): T {
  if (into === undefined || method === 'GET' || path.startsWith('/pillars')) return handle();
  return collected.run(into, handle);
}

/** Adds a stored change to the current request's audit record. */
export function noteChange(change: Changed): void {
  const inherited = INHERITED.flatMap((name) => {
    const note = currentNote(name);
    return note === undefined ? [] : [[name, note]];
  });
  collected
    .getStore()
    ?.push({ ...change, annotations: { ...Object.fromEntries(inherited), ...change.annotations } });
}

/** Audits the pillars named in the events of a stored write. */
export function notePillars(events: readonly OutboxDraft[], mutations: readonly Mutation[]): void {
  const restored = new Set(mutations.flatMap((one) => (one.kind === 'pillar.restore' ? one.record.pid : [])));
  for (const { type, data } of events) {
    if (!type.startsWith('pillar.')) continue;
    const {
      pid,
      name,
      tgt_type: tgtType,
      tgt_id: tgtId,
      pillarenv,
    } = EVENT_DATA['pillar.updated'].parse(data);
    const isMove = type === 'pillar.moved' || type === 'pillar.renamed';
    const move = isMove && moveNotes(EVENT_DATA['pillar.moved'].parse(data).from, { pillarenv, name });
    noteChange({
      verb: VERBS[type] ?? 'update',
      objectRef: pillarRef({ pid, name, tgtType, tgtId }),
      annotations: { ...scopeNote(pillarenv).annotations, ...move, ...(restored.has(pid) && RESTORE_NOTE) },
    });
  }
}

/** Audits what an applied proposal wrote besides pillars, because its request names only the proposal. */
export function noteRecords(mutations: readonly Mutation[]): void {
  for (const mutation of mutations) {
    const [kind = '', step = ''] = mutation.kind.split('.');
    const resource = RESOURCES[kind];
    if (resource === undefined || !['put', 'rule', 'delete'].includes(step)) continue;
    const { id, master } = ('record' in mutation ? mutation.record : mutation) as {
      id?: string;
      master?: string;
    };
    const isNew = 'expect' in mutation && mutation.expect === 'absent';
    noteChange({
      verb: step === 'delete' ? 'delete' : isNew ? 'create' : 'update',
      objectRef: { resource, namespace: master, name: id, ...(step === 'rule' && { subresource: step }) },
    });
  }
}

/** Returns the annotations that name both ends of a move or a rename. */
export function moveNotes(from: Place, to: Place): Record<string, string> {
  return {
    [AUDIT_MOVE.from.pillarenv]: from.pillarenv,
    [AUDIT_MOVE.from.name]: from.name,
    [AUDIT_MOVE.to.pillarenv]: to.pillarenv,
    [AUDIT_MOVE.to.name]: to.name,
  };
}

/**
 * Returns an annotation naming a pillar's minion or environment, because the audit record's namespace says only
 * `minion` or `root`.
 */
export function scopeNote(pillarenv = ''): Pick<Changed, 'annotations'> {
  const env = parseEnv(pillarenv);
  if (env.kind === 'minion') return { annotations: { [AUDIT_MINION]: `${env.master}/${env.minionId}` } };
  return env.kind === 'plain' && env.name !== 'base'
    ? { annotations: { [AUDIT_ENVIRONMENT]: env.name } }
    : {};
}
