import type { StoredMessage } from '@colonnade/bus';
import {
  eventNameOf,
  matchesEvent,
  parseMessage,
  type Subscription,
  type TgtType,
} from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';
import { isInScope, type Target } from '../auth/rights.ts';

/** The ids of a collection and of all above it, for an event with this clock. */
export type BranchOf = (id: string, clock: number) => readonly string[];

const TARGET_TYPES: Readonly<Record<string, TgtType>> = {
  collection: 'collection',
  minion: 'minion',
  template: 'task_tpl',
  task: 'task',
};

/** A stored event as a valid CloudEvent, which has no empty subject and only one kind of data. Undefined if it is no event. */
export function readEvent(payload: Uint8Array): ValueObject | undefined {
  try {
    const { subject, data = null, ...event } = parseMessage(payload) as ValueObject;
    if (typeof event.id !== 'string') return undefined;
    return { ...event, ...(subject ? { subject } : {}), ...('data_base64' in event ? {} : { data }) };
  } catch {
    return undefined;
  }
}

/** The events that a subscriber gets of these messages: those it has named, and that a viewer with its scope may see. */
export function selectEvents(
  { events: patterns, scope }: Subscription,
  messages: readonly StoredMessage[],
  branchOf: BranchOf,
): { message: StoredMessage; event: ValueObject }[] {
  return messages.flatMap((message) => {
    const name = eventNameOf(message.subject);
    const whole = patterns.some((pattern) => matchesEvent(pattern, name))
      ? readEvent(message.payload)
      : undefined;
    const maySee = (target: Target) => {
      const branch = target.tgtType === 'collection' ? branchOf(target.tgtId, Number(whole?.clock)) : [];
      return isInScope({ role: 'viewer', ...scope }, 'estate:read', target, branch);
    };
    const event =
      whole && scope && name.service === undefined ? withinScope(name.type, whole, maySee) : whole;
    return event === undefined ? [] : [{ message, event }];
  });
}

/** An event without a target, such as that of a key, is in no scope. */
function withinScope(
  type: string,
  event: ValueObject,
  maySee: (target: Target) => boolean,
): ValueObject | undefined {
  const [kind = ''] = type.split('.');
  const { from, ...data } = (event.data ?? {}) as ValueObject;
  if (kind !== 'pillar') {
    const tgtType = TARGET_TYPES[kind];
    return tgtType !== undefined && maySee({ tgtType, tgtId: String(data.id) }) ? event : undefined;
  }
  const isVisible = ({ tgt_type, tgt_id, name }: ValueObject) =>
    maySee({ tgtType: tgt_type as TgtType, tgtId: String(tgt_id), name: String(name) });
  // Of a pillar that enters or leaves the scope, only the place inside is shown.
  const before = from !== undefined && isVisible(from as ValueObject) ? { from } : undefined;
  if (isVisible(data)) return { ...event, data: { ...data, ...before } };
  return before && { ...event, data: { pid: data.pid ?? null, ...before } };
}
