// The steps after a commit. The change is already stored, so nothing here may fail the request.
import { AUDIT_AUTHOR, AUDIT_PROPOSAL } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { auditOf, noteChange } from '../estate/audit-changes.ts';
import type { Estate } from '../estate/estate.ts';
import { type Change, type Outcome, ofKind, type RecordChange } from '../estate/pipeline-types.ts';
import { annotate, currentNote, noteResult } from '../estate/reasons.ts';
import { findWritten } from '../minions/membership/candidates.ts';
import { settleAll, settleMinion } from '../minions/membership/settle.ts';
import { keyOf } from '../minions/reach.ts';
import { DOORS } from './doors.ts';
import { withRuled } from './evaluate.ts';

export type AnnounceParts = {
  /** Wakes the jobs. A bulk change does not list all of its mutations. */
  onWritten(mutations: readonly Mutation[], isBulk: boolean): void;
  /** Asks the background job to finish updating rule-based memberships. */
  onUnsettled(): void;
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

export async function announce(
  deps: AnnounceParts,
  estate: Estate,
  change: Change,
  outcome: Outcome,
): Promise<void> {
  deps.onWritten(change.bulk ? [] : withRuled(outcome).mutations, change.bulk !== undefined);
  if (!DOORS[change.door].isAutomatic) recordWriteResult(change);
  auditChanges(change, outcome);
  await reconcile(estate, change, outcome).catch(deps.onUnsettled);
}

function recordWriteResult({ actor, proposal }: Change): void {
  if (proposal !== undefined) annotate({ [AUDIT_AUTHOR]: actor.name });
  // An emergency write that overrode nothing leaves no record, and counts as an ordinary write.
  const isEmergency = actor.way === 'emergency' && currentNote(AUDIT_PROPOSAL) !== undefined;
  noteResult(proposal !== undefined ? 'applied' : isEmergency ? 'emergency' : 'written');
}

function auditChanges({ bulk, proposal }: Change, { records }: Outcome): void {
  // A direct request names any other record itself, while one that applies a proposal names only the proposal.
  const others = proposal === undefined ? [] : records.filter(({ kind }) => PROPOSAL_AUDIT_KINDS.has(kind));
  const audited =
    bulk?.audited ?? [...ofKind(records, 'pillar'), ...others].flatMap((record) => auditOf(record) ?? []);
  for (const entry of audited) noteChange(entry);
}

/** Reconciles memberships, because a rule and a minion that were written concurrently may have missed each other. */
async function reconcile(estate: Estate, { actor, bulk }: Change, outcome: Outcome): Promise<void> {
  const canAffectMemberships = ({ kind }: RecordChange) =>
    ['minion', 'inventory', 'collection'].includes(kind);
  if (bulk && (outcome.matchedAt !== undefined || outcome.records.some(canAffectMemberships)))
    return void (await settleAll(estate, actor.name));
  if (outcome.matchedAt !== undefined)
    return void (await settleAll(estate, actor.name, await findMinionsToRecheck(estate, outcome)));
  for (const { kind, after } of outcome.records)
    if ((kind === 'minion' || kind === 'inventory') && after !== undefined)
      await settleMinion(estate, after.master, after.id, actor.name);
}

/**
 * Returns the minions that have changed since a rule was matched against them, and those that it moves, which the commit
 * may have deferred. Undefined stands for all minions.
 */
async function findMinionsToRecheck(
  { store }: Estate,
  { matchedAt, ruled }: Outcome,
): Promise<string[] | undefined> {
  const changedKeys = await findWritten(store, matchedAt);
  const movedKeys = ruled.records.map(({ master = '', id }) => keyOf({ master, id }));
  return changedKeys && [...new Set([...changedKeys, ...movedKeys])];
}
