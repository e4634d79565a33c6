import { isServiceMember } from '@colonnade/contracts';
import type { OutboxDraft } from '@colonnade/estate-store';
import {
  buildMinionEvent,
  buildMinionMovedEvent,
  buildPillarEvent,
  buildPillarMovedEvent,
} from '../estate/estate-events.ts';
import {
  type ChangeEvaluation,
  type ChangeRequest,
  filterChangesByKind,
  type MinionRecordChange,
  type PillarRecordChange,
} from '../estate/pipeline-types.ts';
import { getEntryPointRules } from './entry-points.ts';

/**
 * Combines the entry point's events with the derived ones. A task is announced before its pillars and deleted after
 * them.
 */
export function combineEvents({ events = [] }: ChangeRequest, outcome: ChangeEvaluation): OutboxDraft[] {
  return startsWithPillar(outcome) ? [...outcome.events, ...events] : [...events, ...outcome.events];
}

/**
 * Appends the events for rule-based memberships. An apply is the exception: it emits them before its collection
 * deletions and pillar changes. Subscribers may rely on both orderings.
 */
export function withMembershipEvents(
  change: ChangeRequest,
  { events, ruled }: ChangeEvaluation,
): OutboxDraft[] {
  const announcesMembersFirst = getEntryPointRules(change).announcesMembersFirst;
  const index = events.findIndex(({ type }) => type === 'collection.deleted' || type === 'estate.imported');
  const insertIndex = announcesMembersFirst && index >= 0 ? index : events.length;
  return [...events.slice(0, insertIndex), ...ruled.events, ...events.slice(insertIndex)];
}

export function deriveEvents(outcome: Pick<ChangeEvaluation, 'records'>): OutboxDraft[] {
  const { records } = outcome;
  const events = [
    // Hooks and subscribers take a minion's events to be about a host.
    buildMinionEvents(filterChangesByKind(records, 'minion').filter((record) => !isServiceMember(record))),
    filterChangesByKind(records, 'pillar').flatMap(buildPillarEvents),
  ];
  return (startsWithPillar(outcome) ? events.reverse() : events).flat();
}

function startsWithPillar({ records: [first] }: Pick<ChangeEvaluation, 'records'>): boolean {
  return first?.kind === 'pillar';
}

function buildPillarEvents({ before, after, isRestored }: PillarRecordChange): OutboxDraft[] {
  if (after === undefined) return before === undefined ? [] : [buildPillarEvent('pillar.deleted', before)];
  if (before === undefined) return [buildPillarEvent('pillar.created', after)];
  if (isRestored || (before.name === after.name && before.pillarenv === after.pillarenv))
    return [buildPillarEvent('pillar.updated', after)];
  return [
    buildPillarMovedEvent(before.name === after.name ? 'pillar.moved' : 'pillar.renamed', after, before),
  ];
}

/**
 * Builds the events for changed minions. Salt and hooks identify a minion by its ID, so a rename becomes a deletion
 * followed by a registration.
 */
function buildMinionEvents(minions: readonly MinionRecordChange[]): OutboxDraft[] {
  const deletion = minions.find(({ after }) => after === undefined);
  const moved = minions.find(({ after }) => after !== undefined && after.id === deletion?.before?.id)?.after;
  if (moved && deletion?.before) return [buildMinionMovedEvent(moved, deletion.before.master)];
  const deleteEvents = deletion?.before
    ? [buildMinionEvent('minion.deleted', deletion.before, deletion.facts)]
    : [];
  const writeEvents = minions.flatMap(({ before, after, facts }) =>
    after ? buildMinionEvent(before ? 'minion.updated' : 'minion.registered', after, facts) : [],
  );
  return [...deleteEvents, ...writeEvents];
}
