import type { StoredMessage } from '@colonnade/bus';
import {
  EVENT_DATA,
  type EventType,
  eventNameOf,
  isInScope,
  matchesEvent,
  readStoredEvent,
  rootTarget,
  type ScopeTarget,
  type Subscription,
  type TgtType,
  zPillarEventPlace,
} from '@colonnade/contracts';
import { targetOfEnv } from '@colonnade/merge';
import { isMapping, type Value, type ValueObject } from '@colonnade/value';

/** Returns the IDs of a collection and its ancestors as of an event's clock. */
export type BranchOf = (id: string, clock: number) => readonly string[];

const TARGET_TYPES: Readonly<Record<string, TgtType>> = {
  collection: 'collection',
  minion: 'minion',
  template: 'task_tpl',
  task: 'task',
};

const REMEMBERED_SUBJECTS = 1000;

const zPlace = zPillarEventPlace.omit({ pillarenv: true });
const zScopes = EVENT_DATA['estate.imported'].pick({ scopes: true });
/**
 * Collection, minion, template and task events identify their subject in `id`. The event for a failed inventory has
 * none.
 */
const zId = EVENT_DATA['minion.updated'].pick({ id: true }).partial();

/** Events that change many pillars at once without an event for each. Subscribers to pillar events get these too. */
const STANDS_FOR: Readonly<Record<string, readonly EventType[]>> = {
  'estate.imported': ['pillar.created', 'pillar.updated', 'pillar.deleted'],
  // This applies only if the collection enters or leaves the subscriber's scope.
  'collection.updated': ['pillar.created', 'pillar.deleted', 'pillar.moved'],
};

/** Whether a target is in the subscriber's scope after an event or, with `before`, just before it. */
type MaySee = (target: ScopeTarget, when?: 'before') => boolean;

/** Whether the patterns match a message, or an event that it implies. A scope may still filter it out. */
export function mayWant(patterns: readonly string[], { subject }: Pick<StoredMessage, 'subject'>): boolean {
  const { service, type } = eventNameOf(subject);
  const types = [type, ...((service === undefined && STANDS_FOR[type]) || [])];
  return types.some((one) => patterns.some((pattern) => matchesEvent(pattern, { service, type: one })));
}

/** Like `mayWant`, but remembers its answers, because every subscriber is asked about every subject. */
export function matchSubjects(patterns: readonly string[]): (subject: string) => boolean {
  const known = new Map<string, boolean>();
  return (subject) => {
    const answer = known.get(subject) ?? mayWant(patterns, { subject });
    if (known.size < REMEMBERED_SUBJECTS) known.set(subject, answer);
    return answer;
  };
}

/** Selects the events that match a subscriber's patterns and that a viewer with its scope may see. */
export function selectEvents(
  { events: patterns, scope }: Subscription,
  messages: readonly StoredMessage[],
  branchOf: BranchOf,
): { message: StoredMessage; event: ValueObject }[] {
  return messages.flatMap((message) => {
    const { service, type } = eventNameOf(message.subject);
    const isNamed = patterns.some((pattern) => matchesEvent(pattern, { service, type }));
    const whole = mayWant(patterns, message) ? readStoredEvent(message.payload) : undefined;
    if (whole === undefined) return [];
    if (service !== undefined) return [{ message, event: whole }];
    const maySee: MaySee = (target, when) => {
      const clock = Number(whole.clock) - (when === 'before' ? 1 : 0);
      const branch = target.tgtType === 'collection' ? branchOf(target.tgtId, clock) : [];
      return isInScope(scope ?? {}, 'estate:read', target, branch);
    };
    const data = isMapping(whole.data) ? whole.data : {};
    if (!isNamed && type === 'collection.updated' && !crossesScope(data, maySee)) return [];
    if (scope === undefined) return [{ message, event: whole }];
    const visible = withinScope(type, data, maySee);
    return visible === undefined ? [] : [{ message, event: { ...whole, data: visible } }];
  });
}

function crossesScope(data: ValueObject, maySee: MaySee): boolean {
  const { now, before } = targetsOf('collection', data);
  return now !== undefined && before !== undefined && maySee(now) !== maySee(before, 'before');
}

/**
 * Returns the part of an event's data that is in scope. Events without a target, such as key events, are in no scope.
 * Fields added by later releases are passed through.
 */
function withinScope(type: string, whole: ValueObject, maySee: MaySee): ValueObject | undefined {
  const { from = null, ...data } = whole;
  if (type === 'estate.imported') {
    const all = zScopes.safeParse(data).data?.scopes ?? [];
    const scopes = all.filter((env) => maySee(targetOfEnv(env) ?? rootTarget));
    // Drop the part and pillar counts, which describe the whole estate.
    return scopes.length === 0 ? undefined : { import_id: data.import_id ?? null, scopes };
  }
  const [kind = ''] = type.split('.');
  const { now, before } = targetsOf(kind, whole);
  // If a pillar or collection enters or leaves the scope, the subscriber sees only the location that is in scope.
  const origin = before !== undefined && maySee(before, 'before') ? { from } : undefined;
  if (now !== undefined && maySee(now)) return { ...data, ...origin };
  const key = kind === 'pillar' ? 'pid' : 'id';
  return origin && { [key]: data[key] ?? null, ...origin };
}

/** Returns an event's target, and its previous target if it moved. Unreadable data has no target. */
function targetsOf(kind: string, data: ValueObject): { now?: ScopeTarget; before?: ScopeTarget } {
  if (kind === 'pillar') return { now: pillarTarget(data), before: pillarTarget(data.from) };
  const tgtType = TARGET_TYPES[kind];
  const named = zId.safeParse(data).data;
  if (tgtType === undefined || named === undefined) return {};
  const now = { tgtType, tgtId: named.id ?? '' };
  return { now, before: data.from === undefined ? undefined : now };
}

function pillarTarget(data: Value | undefined): ScopeTarget | undefined {
  const place = data === undefined ? undefined : zPlace.safeParse(data).data;
  return place && { tgtType: place.tgt_type, tgtId: place.tgt_id, name: place.name };
}
