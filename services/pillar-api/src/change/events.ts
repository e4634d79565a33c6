import type { OutboxDraft } from '@colonnade/estate-store';
import type { Change, Outcome, PillarChange } from '../estate/change.ts';
import { minionEvent, minionMovedEvent, pillarEvent, pillarMovedEvent } from '../estate/estate-events.ts';
import type { MinionChange } from './memberships.ts';

/** The entry point's events and the derived ones. A task is announced before its pillars, and deleted after them. */
export function eventsOf({ events = [] }: Change, outcome: Outcome): OutboxDraft[] {
  return startsWithPillar(outcome) ? [...outcome.events, ...events] : [...events, ...outcome.events];
}

/**
 * Adds the events of memberships by rule, which come last. Only an apply announces them earlier, before its deleted
 * collections and its pillars. Subscribers may rely on either order.
 */
export function withRuledEvents({ door, proposal }: Change, { events, ruled }: Outcome): OutboxDraft[] {
  const isApply = door === 'git' && proposal === undefined;
  const at = events.findIndex(({ type }) => type === 'collection.deleted' || type === 'estate.imported');
  const cut = isApply && at >= 0 ? at : events.length;
  return [...events.slice(0, cut), ...ruled.events, ...events.slice(cut)];
}

/** The events that follow from the changed pillars and minions. */
export function deriveEvents(
  write: Pick<Outcome, 'mutations'>,
  pillars: readonly PillarChange[],
  minions: readonly MinionChange[],
): OutboxDraft[] {
  const events = [minionEvents(minions), pillars.flatMap(pillarEvents)];
  return (startsWithPillar(write) ? events.reverse() : events).flat();
}

function startsWithPillar({ mutations: [first] }: Pick<Outcome, 'mutations'>): boolean {
  return first?.kind.startsWith('pillar.') === true;
}

function pillarEvents({ before, after, isRestored }: PillarChange): OutboxDraft[] {
  if (after === undefined) return before === undefined ? [] : [pillarEvent('pillar.deleted', before)];
  if (before === undefined) return [pillarEvent('pillar.created', after)];
  if (isRestored || (before.name === after.name && before.pillarenv === after.pillarenv))
    return [pillarEvent('pillar.updated', after)];
  return [pillarMovedEvent(before.name === after.name ? 'pillar.moved' : 'pillar.renamed', after, before)];
}

/** Salt and the hooks know a minion by its id, so a rename is a deletion and a registration to them. */
function minionEvents(minions: readonly MinionChange[]): OutboxDraft[] {
  const gone = minions.find(({ after }) => after === undefined);
  const moved = minions.find(({ after }) => after !== undefined && after.id === gone?.before?.id)?.after;
  if (moved && gone?.before) return [minionMovedEvent(moved, gone.before.master)];
  const deleted = gone?.before ? [minionEvent('minion.deleted', gone.before, gone.facts)] : [];
  const written = minions.flatMap(({ before, after, facts }) =>
    after ? minionEvent(before ? 'minion.updated' : 'minion.registered', after, facts) : [],
  );
  return [...deleted, ...written];
}
