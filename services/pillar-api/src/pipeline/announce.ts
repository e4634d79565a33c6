// The steps after a commit. The change is already stored, so nothing here may fail the request.
import { AUDIT_AUTHOR, AUDIT_PROPOSAL } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { noteChange, notePillar, noteRecord } from '../estate/audit-changes.ts';
import type { Estate } from '../estate/estate.ts';
import type { Change, Outcome } from '../estate/pipeline-types.ts';
import { annotate, currentNote, noteResult } from '../estate/reasons.ts';
import { settleAll, settleMinion } from '../minions/membership/settle.ts';
import { DOORS } from './doors.ts';
import { withRuled } from './evaluate.ts';
import { mayChangeMemberships } from './memberships.ts';

export type AnnounceParts = {
  /** Wakes the jobs. A bulk change does not list all of its mutations. */
  onWritten(mutations: readonly Mutation[], isBulk: boolean): void;
  /** Asks the background job to finish updating rule-based memberships. */
  onUnsettled(): void;
};

export async function announce(
  parts: AnnounceParts,
  estate: Estate,
  change: Change,
  outcome: Outcome,
): Promise<void> {
  parts.onWritten(change.bulk ? [] : withRuled(outcome), change.bulk !== undefined);
  if (!DOORS[change.door].isAutomatic) noteWritten(change);
  audit(change, outcome);
  await settle(estate, change, outcome).catch(parts.onUnsettled);
}

function noteWritten({ actor, proposal }: Change): void {
  if (proposal !== undefined) annotate({ [AUDIT_AUTHOR]: actor.name });
  // An emergency write that overrode nothing leaves no record, and counts as an ordinary write.
  const isEmergency = actor.way === 'emergency' && currentNote(AUDIT_PROPOSAL) !== undefined;
  noteResult(proposal !== undefined ? 'applied' : isEmergency ? 'emergency' : 'written');
}

function audit({ bulk, proposal }: Change, { pillars, records }: Outcome): void {
  for (const audited of bulk?.audited ?? []) noteChange(audited);
  if (bulk !== undefined) return;
  for (const pillar of pillars) notePillar(pillar);
  if (proposal !== undefined) for (const record of records) noteRecord(record);
}

/** Reconciles memberships, because a rule and a minion that were written concurrently may have missed each other. */
async function settle(estate: Estate, { actor, bulk }: Change, outcome: Outcome): Promise<void> {
  if (outcome.changesRules || (bulk && outcome.mutations.some(mayChangeMemberships)))
    return void (await settleAll(estate, actor.name));
  for (const { kind, after } of outcome.records)
    if ((kind === 'minion' || kind === 'inventory') && after !== undefined)
      await settleMinion(estate, after.master, after.id, actor.name);
}
