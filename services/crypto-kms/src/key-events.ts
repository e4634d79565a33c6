import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import {
  buildSystemEvent,
  type CloudEvent,
  encode,
  eventMsgId,
  getExpectedEventSubject,
  int,
  KEY_EVENT_SOURCE,
  type KeyEventType,
  startCall,
  toIsoTime,
  zCloudEvent,
} from '@colonnade/contracts';
import type { Keyring, KeyVersion, KmsStateStore } from '@colonnade/keyring';
import { zKeyName } from '@colonnade/keyring';
import { z } from 'zod';
import type { Telemetry } from './telemetry.ts';

const BUDGET_MS = 2000;
const FOLDER = 'keys-told';

type Options = {
  state: KmsStateStore;
  bus: Pick<Bus, 'publishDurable'>;
  telemetry: Pick<Telemetry, 'keysRead' | 'keyEventPublished'>;
};

/**
 * Publishes an event for every change to a key, no matter which replica made it. A change never waits for its event.
 * Published events are tracked in the state, so an event that NATS didn't accept is retried, even after a restart.
 * @returns a function that publishes any new events, for a job to call
 * @throws ColonnadeError `misconfigured` if the published state cannot be read
 */
export async function openKeyEventPublisher(
  keyring: KeyringView & Pick<Keyring, 'refresh'>,
  { state, bus, telemetry }: Options,
): Promise<() => Promise<void>> {
  state.open(FOLDER);
  const file = path.join(FOLDER, `${keyring.name}.json`);
  const read = () => state.read(file, zLastPublishedKeyState);
  const write = (content: LastPublishedKeyState) => state.replace(file, zLastPublishedKeyState, content);
  const computeEvents = (last: LastPublishedKeyState | undefined) =>
    computeKeyEvents(last, keyring, Date.now());
  let published = await read();
  if (published === undefined) {
    published = computeEvents(undefined).published;
    await write(published);
  }
  return async () => {
    if (computeEvents(published).events.length === 0) return;
    // Another replica may already have published these events, possibly from a newer keyring.
    await state.refresh();
    published = await read();
    if (await keyring.refresh()) telemetry.keysRead(keyring.versions());
    const update = computeEvents(published);
    for (const event of update.events) await publish(bus, event);
    if (update.events.length > 0 || published === undefined) await write(update.published);
    published = update.published;
    for (const { type, subject } of update.events) telemetry.keyEventPublished(type, subject);
  };
}

/**
 * Treats a duplicate as success, because another replica may have published the event, or an acknowledgment may have
 * been lost.
 */
async function publish(bus: Options['bus'], event: CloudEvent): Promise<void> {
  const payload = encode(zCloudEvent, event);
  const message = { subject: getExpectedEventSubject(event), msgId: eventMsgId(event), payload };
  await bus.publishDurable({ ...message, allowDuplicate: true }, startCall(BUDGET_MS));
}

/** A version's phases, in order. A version can only move forward, except from destroyed back to retired. */
const PHASES = ['prepublished', 'active', 'retired', 'destroyed', 'erased'] as const;
type VersionEventType = Exclude<KeyEventType, 'key.barred' | 'key.unbarred'>;
type Phase = (typeof PHASES)[number];

const EVENT_BY_PHASE = {
  prepublished: 'key.rotated',
  active: 'key.activated',
  retired: 'key.retired',
  destroyed: 'key.destroyed',
  erased: 'key.erased',
} as const satisfies Record<Phase, KeyEventType>;

/** The last published state of a key, kept in one file that all replicas share. */
const zLastPublishedKeyState = z.strictObject({
  format: z.literal('colonnade-key-told/1'),
  name: zKeyName,
  /** A publication counter, used in the IDs of events that can recur. */
  number: int({ min: 0 }),
  min_version: int({ min: 1 }),
  versions: z.array(
    z.strictObject({
      version: int({ min: 1 }),
      phase: z.enum(PHASES),
      destroyed_at_ms: int({ min: 0 }).nullable(),
    }),
  ),
});
export type LastPublishedKeyState = z.output<typeof zLastPublishedKeyState>;
type PublishedVersion = LastPublishedKeyState['versions'][number];

type KeyringView = Pick<Keyring, 'name' | 'versions' | 'minVersion' | 'isErased'>;

/**
 * Returns a key's events since its last published state, along with the new state. Event IDs are the same on every
 * replica and every retry. The first time a key is seen, there are no events and its current state becomes the
 * baseline.
 */
export function computeKeyEvents(
  published: LastPublishedKeyState | undefined,
  keyring: KeyringView,
  nowMs: number,
): { events: CloudEvent[]; published: LastPublishedKeyState } {
  const versions = keyring.versions();
  const before = new Map(published?.versions.map((entry) => [entry.version, entry]));
  const events: CloudEvent[] = [];
  const after = versions.map((version) => {
    const current = toPublishedVersion(version, keyring);
    const previous = before.get(version.version);
    const steps = published === undefined ? [] : listTransitions(previous, current);
    for (const type of steps)
      if (type !== 'key.activated' || !isOvertaken(version, versions))
        events.push(buildVersionEvent(type, keyring, version, previous, nowMs));
    return isBehind(previous, current) ? previous : current;
  });
  events.sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
  const minVersion = keyring.minVersion();
  if (published !== undefined && minVersion !== published.min_version)
    events.push(buildMinVersionEvent(keyring, published, minVersion));
  const number = (published?.number ?? 0) + (events.length === 0 ? 0 : 1);
  const format = 'colonnade-key-told/1';
  return {
    events,
    published: { format, name: keyring.name, number, min_version: minVersion, versions: after },
  };
}

/** Whether a later version became active first, so that this one never did. */
function isOvertaken({ version, active_from_ms }: KeyVersion, versions: readonly KeyVersion[]): boolean {
  return versions.some((other) => other.version > version && other.active_from_ms < active_from_ms);
}

function toPublishedVersion(
  { version, state, destroyed_at_ms }: KeyVersion,
  keyring: KeyringView,
): PublishedVersion {
  return { version, phase: keyring.isErased(version) ? 'erased' : state, destroyed_at_ms };
}

/** Lists, in order, the events that took a version from `previous` to `current`. */
function listTransitions(
  previous: PublishedVersion | undefined,
  current: PublishedVersion,
): VersionEventType[] {
  const isRestored = previous?.phase === 'destroyed' && previous.destroyed_at_ms !== current.destroyed_at_ms;
  const from = isRestored ? 'retired' : previous?.phase;
  const reached = PHASES.slice(getPhaseIndex(from) + 1, getPhaseIndex(current.phase) + 1).map(
    (phase) => EVENT_BY_PHASE[phase],
  );
  return isRestored ? ['key.undestroyed', ...reached] : reached;
}

/**
 * Whether this replica's view of a version is older than the published one. A replica with a slow clock must not undo
 * what another has published.
 */
function isBehind(
  previous: PublishedVersion | undefined,
  current: PublishedVersion,
): previous is PublishedVersion {
  const isRestored = previous?.phase === 'destroyed' && previous.destroyed_at_ms !== current.destroyed_at_ms;
  return (
    previous !== undefined && !isRestored && getPhaseIndex(current.phase) < getPhaseIndex(previous.phase)
  );
}

function getPhaseIndex(phase: Phase | undefined): number {
  return phase === undefined ? -1 : PHASES.indexOf(phase);
}

function buildVersionEvent(
  type: VersionEventType,
  { name, versions }: KeyringView,
  current: KeyVersion,
  previous: PublishedVersion | undefined,
  nowMs: number,
): CloudEvent {
  const { version, kid, created_at_ms, active_from_ms, destroyed_at_ms, erase_after_ms } = current;
  const laterVersions = versions().filter((other) => other.version > version);
  const eventTimes: Partial<Record<KeyEventType, number | null>> = {
    'key.rotated': created_at_ms,
    'key.activated': active_from_ms,
    'key.retired': Math.min(nowMs, ...laterVersions.map((other) => other.active_from_ms)),
    'key.destroyed': destroyed_at_ms,
    // The exact time of the restore is only in the keyring's change log, so use the time of the next destruction as an
    // upper bound.
    'key.undestroyed': destroyed_at_ms,
    'key.erased': erase_after_ms,
  };
  // A version can be destroyed and restored more than once.
  const idSuffixes = { 'key.destroyed': destroyed_at_ms, 'key.undestroyed': previous?.destroyed_at_ms };
  const idSuffix = type === 'key.destroyed' || type === 'key.undestroyed' ? `.${idSuffixes[type]}` : '';
  return buildSystemEvent({
    type,
    source: KEY_EVENT_SOURCE,
    subject: `/keys/${name}`,
    incarnation: getIncarnation(versions()),
    id: `${name}.${version}.${created_at_ms}.${type}${idSuffix}`,
    time: toIsoTime(eventTimes[type] ?? nowMs),
    data: {
      key: name,
      version: BigInt(version),
      kid,
      active_from: toIsoTime(active_from_ms),
      erase_after: erase_after_ms === null ? null : toIsoTime(erase_after_ms),
    },
  });
}

function buildMinVersionEvent(
  { name, versions }: KeyringView,
  published: LastPublishedKeyState,
  minVersion: number,
): CloudEvent {
  const incarnation = getIncarnation(versions());
  return buildSystemEvent({
    type: minVersion > published.min_version ? 'key.barred' : 'key.unbarred',
    source: KEY_EVENT_SOURCE,
    subject: `/keys/${name}`,
    incarnation,
    id: `${name}.${incarnation}.min-version.${published.number}.${minVersion}`,
    data: { key: name, min_version: BigInt(minVersion), before: BigInt(published.min_version) },
  });
}

/** Distinguishes a recreated keyring from the original, since both start with the same version numbers. */
function getIncarnation([first]: readonly KeyVersion[]): string {
  return String(first?.created_at_ms ?? 0);
}
