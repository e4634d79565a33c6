// The steps after a commit. The change is already stored, so nothing here may fail the request.
import { PROPOSAL_ANNOTATION, PROPOSAL_AUTHOR_ANNOTATION } from '@colonnade/contracts';
import { annotateAudit, getCurrentAnnotation, recordAuditResult } from '../estate/audit-annotations.ts';
import { recordAuditChange, toAuditChange } from '../estate/audit-changes.ts';
import type { Estate } from '../estate/estate.ts';
import {
  type ChangeEvaluation,
  type ChangeRequest,
  filterChangesByKind,
  type RecordChange,
  type StoredChange,
} from '../estate/pipeline-types.ts';
import { findChangedMinions } from '../minions/membership/candidates.ts';
import { reconcileMemberships, reconcileMinion } from '../minions/membership/reconcile.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { ENTRY_POINT_RULES } from './entry-points.ts';
import { withRuleMemberships } from './evaluate.ts';

export type AfterCommitDeps = {
  /** Wakes the jobs. */
  onWritten(change: StoredChange): void;
  onInventoryWritten?(outcome: ChangeEvaluation): void;
  /** Asks the background job to finish updating rule-based memberships. */
  onReconcileFailed(): void;
};

const PROPOSAL_AUDIT_KINDS = new Set([
  'collection',
  'inventory',
  'master',
  'minion',
  'protection',
  'repository',
  'schema',
]);

export async function runAfterCommit(
  deps: AfterCommitDeps,
  estate: Estate,
  change: ChangeRequest,
  outcome: ChangeEvaluation,
): Promise<void> {
  const bulkPids = change.bulk?.audited.flatMap(
    ({ objectRef: { resource, uid } }) => (resource === 'pillars' && uid) || [],
  );
  deps.onWritten({ ...withRuleMemberships(outcome), bulkPids });
  if (!ENTRY_POINT_RULES[change.door].isAutomatic) recordWriteResult(change);
  auditChanges(change, outcome);
  if (change.door === 'inventory') deps.onInventoryWritten?.(outcome);
  await reconcile(estate, change, outcome).catch(deps.onReconcileFailed);
}

function recordWriteResult({ actor, proposal }: ChangeRequest): void {
  if (proposal !== undefined) annotateAudit({ [PROPOSAL_AUTHOR_ANNOTATION]: actor.name });
  // An emergency write that overrode nothing leaves no record, and counts as an ordinary write.
  const isEmergency = actor.way === 'emergency' && getCurrentAnnotation(PROPOSAL_ANNOTATION) !== undefined;
  recordAuditResult(proposal !== undefined ? 'applied' : isEmergency ? 'emergency' : 'written');
}

function auditChanges({ bulk, proposal }: ChangeRequest, { records }: ChangeEvaluation): void {
  // A direct request names any other record itself, while one that applies a proposal names only the proposal.
  const others = proposal === undefined ? [] : records.filter(({ kind }) => PROPOSAL_AUDIT_KINDS.has(kind));
  const audited =
    bulk?.audited ??
    [...filterChangesByKind(records, 'pillar'), ...others].flatMap((record) => toAuditChange(record) ?? []);
  for (const entry of audited) recordAuditChange(entry);
}

/** Reconciles memberships, because a rule and a minion that were written concurrently may have missed each other. */
async function reconcile(
  estate: Estate,
  { actor, bulk }: ChangeRequest,
  outcome: ChangeEvaluation,
): Promise<void> {
  const canAffectMemberships = ({ kind }: RecordChange) =>
    ['minion', 'inventory', 'collection'].includes(kind);
  if (bulk && (outcome.matchedAt !== undefined || outcome.records.some(canAffectMemberships)))
    return void (await reconcileMemberships(estate, actor.name));
  if (outcome.matchedAt !== undefined)
    return void (await reconcileMemberships(estate, actor.name, await findMinionsToRecheck(estate, outcome)));
  for (const { kind, after } of outcome.records)
    if ((kind === 'minion' || kind === 'inventory') && after !== undefined)
      await reconcileMinion(estate, after.master, after.id, actor.name);
}

/**
 * Returns the minions that have changed since a rule was matched against them, and those that it moves, which the commit
 * may have deferred. Undefined stands for all minions.
 */
async function findMinionsToRecheck(
  { store }: Estate,
  { matchedAt, ruled }: ChangeEvaluation,
): Promise<string[] | undefined> {
  const changedKeys = await findChangedMinions(store, matchedAt);
  const movedKeys = ruled.records.map(({ master = '', id }) => formatMinionKey({ master, id }));
  return changedKeys && [...new Set([...changedKeys, ...movedKeys])];
}
