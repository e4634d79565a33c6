import type { StoredMessage } from '@colonnade/bus';
import {
  type EstateEventType,
  EVENT_DATA_SCHEMAS,
  isInScope,
  matchesEvent,
  may,
  parseEventSubject,
  type Rights,
  readStoredEvent,
  rootTarget,
  type Subscription,
  type TargetPlace,
  type TgtType,
  zPillarEventLocation,
} from '@colonnade/contracts';
import { parseEnvTarget } from '@colonnade/merge';
import { isMapping, type Value, type ValueObject } from '@colonnade/value';
import { filterMinionEventToTeam } from './team-minion-events.ts';
import { isProposalEvent, type TeamProposals } from './team-proposal-events.ts';
import type { TaskHeirs } from './team-task-events.ts';

export type SelectedEvent = { message: StoredMessage; event: ValueObject };

/** Returns the IDs of a collection and its ancestors as of an event's clock. */
export type CollectionAncestryLookup = (id: string, clock: number) => readonly string[];

const TARGET_TYPES: Readonly<Record<string, TgtType>> = {
  collection: 'collection',
  minion: 'minion',
  template: 'task_tpl',
  task: 'task',
};

const MAX_CACHED_SUBJECTS = 1000;

const zPillarLocation = zPillarEventLocation.partial({ pillarenv: true });
const zTaskTargets = EVENT_DATA_SCHEMAS['task.created'].pick({ minions: true, collections: true });
const zScopes = EVENT_DATA_SCHEMAS['estate.imported'].pick({ scopes: true });
/**
 * Collection, minion, template and task events identify their subject in `id`. The event for a failed inventory has
 * none.
 */
const zId = EVENT_DATA_SCHEMAS['minion.updated'].pick({ id: true }).partial();

/** Events that change many pillars at once without an event for each. Subscribers to pillar events get these too. */
const IMPLIED_EVENT_TYPES: Readonly<Record<string, readonly EstateEventType[]>> = {
  'estate.imported': ['pillar.created', 'pillar.updated', 'pillar.deleted'],
  // This applies only if the collection enters or leaves the subscriber's scope.
  'collection.updated': ['pillar.created', 'pillar.deleted', 'pillar.moved'],
};

/** Whether a target is in the subscriber's scope after an event or, with `before`, just before it. */
type VisibilityCheck = (target: TargetPlace, when?: 'before') => boolean;

/** Whether the patterns match a message, or an event that it implies. A scope may still filter it out. */
export function matchesPatterns(
  patterns: readonly string[],
  { subject }: Pick<StoredMessage, 'subject'>,
): boolean {
  const { service, type } = parseEventSubject(subject);
  const types = [type, ...((service === undefined && IMPLIED_EVENT_TYPES[type]) || [])];
  return types.some((candidate) =>
    patterns.some((pattern) => matchesEvent(pattern, { service, type: candidate })),
  );
}

/** Like `matchesPatterns`, but remembers its answers, because every subscriber is asked about every subject. */
export function createSubjectMatcher(patterns: readonly string[]): (subject: string) => boolean {
  const cache = new Map<string, boolean>();
  return (subject) => {
    const isMatch = cache.get(subject) ?? matchesPatterns(patterns, { subject });
    if (cache.size < MAX_CACHED_SUBJECTS) cache.set(subject, isMatch);
    return isMatch;
  };
}

/**
 * Selects the events that match a subscriber's patterns and that a viewer with its scope may see.
 * @param teamRights for a team's subscription, the rights that must also allow each event
 * @param teamProposals the proposals whose events that team gets
 */
export function selectEvents(
  { events: patterns, scope }: Subscription,
  messages: readonly StoredMessage[],
  getBranch: CollectionAncestryLookup,
  teamRights?: Rights,
  teamProposals?: TeamProposals,
  taskHeirs?: TaskHeirs,
): SelectedEvent[] {
  return messages.flatMap((message) => {
    const { service, type } = parseEventSubject(message.subject);
    const isDirectMatch = patterns.some((pattern) => matchesEvent(pattern, { service, type }));
    const event = matchesPatterns(patterns, message) ? readSharedEvent(message) : undefined;
    if (event === undefined) return [];
    if (service !== undefined)
      return !teamRights || may(teamRights, 'estate:read', { service }, () => []) ? [{ message, event }] : [];
    const getClock = (when?: 'before') => Number(event.clock) - (when === 'before' ? 1 : 0);
    const heirs = type === 'task.created' ? undefined : taskHeirs;
    const mayRead: VisibilityCheck = (target, when) =>
      !teamRights ||
      may(teamRights, 'estate:read', withHeirs(target, heirs), (id) => getBranch(id, getClock(when)));
    const isSelected: VisibilityCheck = (target, when) => {
      const branch = target.tgtType === 'collection' ? getBranch(target.tgtId, getClock(when)) : [];
      return isInScope(scope ?? {}, 'estate:read', target, branch);
    };
    const canSee: VisibilityCheck = (target, when) => isSelected(target, when) && mayRead(target, when);
    const data = isMapping(event.data) ? event.data : {};
    if (!isDirectMatch && type === 'collection.updated' && !crossesScope(data, canSee)) return [];
    if (scope === undefined && !teamRights) return [{ message, event }];
    const proposal = isProposalEvent(type) ? teamProposals?.get(String(data.id)) : undefined;
    if (proposal?.places.some((place) => isSelected(place)))
      return [{ message, event: { ...event, data: { ...data, protections: proposal.protections } } }];
    if (teamRights && type.startsWith('minion.')) {
      const teamEvent = filterMinionEventToTeam(event, data, mayRead);
      return teamEvent && filterToScope(type, data, isSelected) ? [{ message, event: teamEvent }] : [];
    }
    // An import's scopes stand for pillars, and a team that may read a template may not read its pillars.
    const canSeePillars: VisibilityCheck = (target) => isSelected(target) && mayRead({ ...target, name: '' });
    const visibleData = filterToScope(type, data, type === 'estate.imported' ? canSeePillars : canSee);
    return visibleData === undefined ? [] : [{ message, event: { ...event, data: visibleData } }];
  });
}

const eventsByMessage = new WeakMap<StoredMessage, ValueObject | undefined>();

/** Parses a message once for all the feeds that share its page, so the result must not be modified. */
function readSharedEvent(message: StoredMessage): ValueObject | undefined {
  return eventsByMessage.getOrInsertComputed(message, () => readStoredEvent(message.payload));
}

function withHeirs(target: TargetPlace, heirs: TaskHeirs | undefined): TargetPlace {
  if (target.targets === undefined || !heirs?.has(target.tgtId)) return target;
  const collections = heirs.get(target.tgtId);
  return { ...target, targets: collections && { ...target.targets, collections } };
}

/** Whether an event of this type has a target. The others, such as those of keys and proposals, are in no scope. */
export function canBeInScope(type: EstateEventType): boolean {
  const [kind = ''] = type.split('.');
  return type === 'estate.imported' || kind === 'pillar' || kind in TARGET_TYPES;
}

function crossesScope(data: ValueObject, canSee: VisibilityCheck): boolean {
  const { current, previous } = getEventTargets('collection', data);
  return current !== undefined && previous !== undefined && canSee(current) !== canSee(previous, 'before');
}

/**
 * Returns the part of an event's data that is in scope. Events without a target, such as key events, are in no scope.
 * Fields added by later releases are passed through.
 */
function filterToScope(
  type: string,
  fullData: ValueObject,
  canSee: VisibilityCheck,
): ValueObject | undefined {
  const { from = null, ...data } = fullData;
  if (type === 'estate.imported') {
    const allScopes = zScopes.safeParse(data).data?.scopes ?? [];
    const scopes = allScopes.filter((env) =>
      canSee(parseEnvTarget(env) ?? { ...rootTarget, pillarenv: env }),
    );
    // Drop the part and pillar counts, which describe the whole estate.
    return scopes.length === 0 ? undefined : { import_id: data.import_id ?? null, scopes };
  }
  const [kind = ''] = type.split('.');
  const { current, previous } = getEventTargets(kind, fullData);
  // If a pillar or collection enters or leaves the scope, the subscriber sees only the location that is in scope.
  const origin = previous !== undefined && canSee(previous, 'before') ? { from } : undefined;
  if (current !== undefined && canSee(current)) return { ...data, ...origin };
  const key = kind === 'pillar' ? 'pid' : 'id';
  return origin && { [key]: data[key] ?? null, ...origin };
}

/** Returns an event's target, and its previous target if it moved. Unreadable data has no target. */
function getEventTargets(kind: string, data: ValueObject): { current?: TargetPlace; previous?: TargetPlace } {
  if (kind === 'pillar') return { current: parsePillarTarget(data), previous: parsePillarTarget(data.from) };
  const tgtType = TARGET_TYPES[kind];
  const parsed = zId.safeParse(data).data;
  if (tgtType === undefined || parsed === undefined) return {};
  const task = kind === 'task' ? zTaskTargets.safeParse(data).data : undefined;
  const targets = task && {
    ...task,
    minions: task.minions.map(({ master, minion_id }) => ({ master, id: minion_id })),
  };
  const current = { tgtType, tgtId: parsed.id ?? '', targets };
  return { current, previous: data.from === undefined ? undefined : current };
}

function parsePillarTarget(data: Value | undefined): TargetPlace | undefined {
  const location = data === undefined ? undefined : zPillarLocation.safeParse(data).data;
  return (
    location && {
      tgtType: location.tgt_type,
      tgtId: location.tgt_id,
      name: location.name,
      pillarenv: location.pillarenv ?? '',
    }
  );
}
