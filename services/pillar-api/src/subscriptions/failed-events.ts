import type { FailedEventKind, Inbox, StoredMessage } from '@colonnade/bus';
import { LIMITS, parseServiceSource, readStoredEvent } from '@colonnade/contracts';
import type { InboxUsage } from './inbox-capacity.ts';

const SAMPLE = { places: 16, events: 8 };

/** Returns `SERVICE:TYPE` for a service's event, and the `type` of one of Colonnade's. */
function readQualifiedType({ payload }: StoredMessage): string {
  const event = readStoredEvent(payload);
  const service = parseServiceSource(String(event?.source));
  return service === undefined ? String(event?.type) : `${service}:${event?.type}`;
}

/**
 * Yields the events that have failed by now, a page at a time. A replayed event that fails again is not among them.
 * @param type `SERVICE:TYPE`, or a type of any sender
 */
export async function* readFailedEvents(
  inbox: Inbox,
  kind: FailedEventKind,
  type: string | undefined,
  upToSeq = Number.POSITIVE_INFINITY,
): AsyncGenerator<StoredMessage[]> {
  const { read } = await inbox.openFailed(kind);
  const isSelected = (message: StoredMessage): boolean =>
    type === undefined || `:${readQualifiedType(message)}`.endsWith(`:${type}`);
  for (let afterSeq = 0; ;) {
    const page = (await read(afterSeq, LIMITS.eventsPerRequest)).filter(({ seq }) => seq <= upToSeq);
    const last = page.at(-1);
    if (last === undefined) return;
    yield page.filter(isSelected);
    afterSeq = last.seq;
  }
}

/** Judges by samples from all over the inbox, because health checks can't read it whole each time. */
export async function findCommonestFailingType(
  inbox: Inbox,
  { events, untried, dead }: InboxUsage,
): Promise<string | undefined> {
  const estimates = new Map<string, number>();
  for (const [kind, count] of [
    ['dead', dead],
    ['retrying', events - untried],
  ] as const) {
    const types = count === 0 ? [] : await sampleTypes(inbox, kind);
    for (const type of types) estimates.set(type, (estimates.get(type) ?? 0) + count / types.length);
  }
  return [...estimates].toSorted(([, a], [, b]) => b - a)[0]?.[0];
}

async function sampleTypes(inbox: Inbox, kind: FailedEventKind): Promise<string[]> {
  const { read, lastSeq } = await inbox.openFailed(kind);
  const types: string[] = [];
  for (let places = SAMPLE.places, afterSeq = 0; places > 0; places--) {
    const page = await read(afterSeq, SAMPLE.events);
    const last = page.at(-1);
    if (last === undefined) break;
    types.push(...page.map(readQualifiedType));
    afterSeq = last.seq + Math.floor((lastSeq - last.seq) / places);
  }
  return types;
}
