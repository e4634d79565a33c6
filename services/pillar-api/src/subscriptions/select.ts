import type { StoredMessage } from '@colonnade/bus';
import {
  type EventType,
  eventNameOf,
  matchesEvent,
  rootTarget,
  type Subscription,
  type TgtType,
} from '@colonnade/contracts';
import { targetOfEnv } from '@colonnade/merge';
import type { ValueObject } from '@colonnade/value';
import { isInScope, type Target } from '../auth/rights.ts';
import { readEvent } from '../estate/read-event.ts';

/** The ids of a collection and of all above it, for an event with this clock. */
export type BranchOf = (id: string, clock: number) => readonly string[];

const TARGET_TYPES: Readonly<Record<string, TgtType>> = {
  collection: 'collection',
  minion: 'minion',
  template: 'task_tpl',
  task: 'task',
};

/** Events that change many pillars at once, each without an event of its own. A subscriber of pillars gets these too. */
const STANDS_FOR: Readonly<Record<string, readonly EventType[]>> = {
  'estate.imported': ['pillar.created', 'pillar.updated'],
  // Only if the collection enters or leaves the subscriber's scope.
  'collection.updated': ['pillar.created', 'pillar.deleted', 'pillar.moved'],
};

/** Whether a target is in the scope after an event, or else just before it. */
type MaySee = (target: Target, when?: 'before') => boolean;

/** The events that a subscriber gets of these messages: those it has named, and that a viewer with its scope may see. */
export function selectEvents(
  { events: patterns, scope }: Subscription,
  messages: readonly StoredMessage[],
  branchOf: BranchOf,
): { message: StoredMessage; event: ValueObject }[] {
  return messages.flatMap((message) => {
    const { service, type } = eventNameOf(message.subject);
    const names = (one: string) => patterns.some((pattern) => matchesEvent(pattern, { service, type: one }));
    const isNamed = names(type);
    const isImplied = service === undefined && STANDS_FOR[type]?.some(names);
    const whole = isNamed || isImplied ? readEvent(message.payload) : undefined;
    if (whole === undefined) return [];
    if (service !== undefined) return [{ message, event: whole }];
    const maySee: MaySee = (target, when) => {
      const clock = Number(whole.clock) - (when === 'before' ? 1 : 0);
      const branch = target.tgtType === 'collection' ? branchOf(target.tgtId, clock) : [];
      return isInScope({ role: 'viewer', ...scope }, 'estate:read', target, branch);
    };
    const data = (whole.data ?? {}) as ValueObject;
    if (!isNamed && type === 'collection.updated' && !crossesScope(data, maySee)) return [];
    if (scope === undefined) return [{ message, event: whole }];
    const visible = withinScope(type, data, maySee);
    return visible === undefined ? [] : [{ message, event: { ...whole, data: visible } }];
  });
}

function crossesScope({ id, from }: ValueObject, maySee: MaySee): boolean {
  const target = { tgtType: 'collection', tgtId: String(id) } as const;
  return from !== undefined && maySee(target) !== maySee(target, 'before');
}

/** The part of an event's data that is in the scope. An event without a target, such as that of a key, is in no scope. */
function withinScope(type: string, { from, ...data }: ValueObject, maySee: MaySee): ValueObject | undefined {
  if (type === 'estate.imported') {
    const scopes = (data.scopes as readonly string[]).filter((env) => maySee(targetOfEnv(env) ?? rootTarget));
    // The numbers of parts and of pillars are about the whole estate.
    return scopes.length === 0 ? undefined : { import_id: data.import_id ?? null, scopes };
  }
  const [kind = ''] = type.split('.');
  const tgtType = TARGET_TYPES[kind];
  if (kind !== 'pillar' && tgtType === undefined) return undefined;
  const placeOf = ({ tgt_type, tgt_id, name }: ValueObject): Target =>
    tgtType === undefined
      ? { tgtType: tgt_type as TgtType, tgtId: String(tgt_id), name: String(name) }
      : { tgtType, tgtId: String(data.id) };
  // Of a pillar or collection that enters or leaves the scope, only the place inside is shown.
  const before = from !== undefined && maySee(placeOf(from as ValueObject), 'before') ? { from } : undefined;
  if (maySee(placeOf(data))) return { ...data, ...before };
  const key = kind === 'pillar' ? 'pid' : 'id';
  return before && { [key]: data[key] ?? null, ...before };
}
