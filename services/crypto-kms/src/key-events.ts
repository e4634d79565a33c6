import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import {
  buildOwnEvent,
  type CloudEvent,
  encode,
  eventMsgId,
  int,
  KEYS_SOURCE,
  type KeyEventType,
  startCall,
  subjectOfEvent,
  zCloudEvent,
} from '@colonnade/contracts';
import type { Keyring, KeyVersion, State } from '@colonnade/keyring';
import { zKeyName } from '@colonnade/keyring';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import { z } from 'zod';
import type { Telemetry } from './telemetry.ts';

const BUDGET_MS = 2000;
const FOLDER = 'keys-told';

type Options = {
  state: State;
  dateGuard: DateGuard;
  bus: Pick<Bus, 'publishDurable'>;
  telemetry: Pick<Telemetry, 'keysRead' | 'keyEventPublished'>;
};

/**
 * Publishes an event for every change to a key, no matter which replica made it. A change never waits for its event.
 * Published events are tracked in the state, so an event that NATS didn't accept is retried, even after a restart.
 * @returns a function that publishes any new events, for a job to call
 * @throws ColonnadeError `misconfigured` if the published state cannot be read
 */
export async function openKeyEvents(
  keyring: Pick<Keyring, 'name' | 'versions' | 'minVersion' | 'refresh'>,
  { state, bus, telemetry, dateGuard }: Options,
): Promise<() => Promise<void>> {
  state.open(FOLDER);
  const file = path.join(FOLDER, `${keyring.name}.json`);
  const read = () => state.read(file, zPublishedKey);
  const write = (content: PublishedKey) => state.replace(file, zPublishedKey, content);
  const since = (last: PublishedKey | undefined) =>
    eventsSince(last, keyring, Date.now(), dateGuard.trustedNowMs() ?? 0);
  let published = await read();
  if (published === undefined) {
    published = since(undefined).published;
    await write(published);
  }
  return async () => {
    if (since(published).events.length === 0) return;
    // Another replica may already have published these events, possibly from a newer keyring.
    await state.refresh();
    published = await read();
    if (await keyring.refresh()) telemetry.keysRead(keyring.versions());
    const now = since(published);
    for (const event of now.events) await publish(bus, event);
    if (now.events.length > 0 || published === undefined) await write(now.published);
    published = now.published;
    for (const { type, subject } of now.events) telemetry.keyEventPublished(type, subject);
  };
}

/**
 * Treats a duplicate as success, because another replica may have published the event, or an acknowledgment may have
 * been lost.
 */
async function publish(bus: Options['bus'], event: CloudEvent): Promise<void> {
  const payload = encode(zCloudEvent, event);
  const message = { subject: subjectOfEvent(event), msgId: eventMsgId(event), payload };
  await bus.publishDurable({ ...message, allowDuplicate: true }, startCall(BUDGET_MS));
}

/** A version's phases, in order. A version can only move forward, except from destroyed back to retired. */
const PHASES = ['prepublished', 'active', 'retired', 'destroyed', 'erased'] as const;
type VersionEventType = Exclude<KeyEventType, 'key.barred' | 'key.unbarred'>;
type Phase = (typeof PHASES)[number];

const REACHED = {
  prepublished: 'key.rotated',
  active: 'key.activated',
  retired: 'key.retired',
  destroyed: 'key.destroyed',
  erased: 'key.erased',
} as const satisfies Record<Phase, KeyEventType>;

/** The last published state of a key, kept in one file that all replicas share. */
const zPublishedKey = z.strictObject({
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
export type PublishedKey = z.output<typeof zPublishedKey>;
type PublishedVersion = PublishedKey['versions'][number];

type KeyringView = Pick<Keyring, 'name' | 'versions' | 'minVersion'>;

/**
 * Returns a key's events since its last published state, along with the new state. Event IDs are the same on every
 * replica and every retry. The first time a key is seen, there are no events and its current state becomes the
 * baseline.
 * @param erasedUpToMs a version that is due after this time has not been erased
 */
export function eventsSince(
  published: PublishedKey | undefined,
  keyring: KeyringView,
  nowMs: number,
  erasedUpToMs: number = nowMs,
): { events: CloudEvent[]; published: PublishedKey } {
  const versions = keyring.versions();
  const before = new Map(published?.versions.map((one) => [one.version, one]));
  const events: CloudEvent[] = [];
  const after = versions.map((version) => {
    const is = publishedStateOf(version, erasedUpToMs);
    const was = before.get(version.version);
    const steps = published === undefined ? [] : stepsOf(was, is);
    for (const type of steps)
      if (type !== 'key.activated' || !isOvertaken(version, versions))
        events.push(versionEvent(type, keyring, version, was, nowMs));
    return isBehind(was, is) ? was : is;
  });
  events.sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
  const minVersion = keyring.minVersion();
  if (published !== undefined && minVersion !== published.min_version)
    events.push(minVersionEvent(keyring, published, minVersion));
  const number = (published?.number ?? 0) + (events.length === 0 ? 0 : 1);
  const format = 'colonnade-key-told/1';
  return {
    events,
    published: { format, name: keyring.name, number, min_version: minVersion, versions: after },
  };
}

/** Whether a later version became active first, so that this one never did. */
function isOvertaken({ version, active_from_ms }: KeyVersion, versions: readonly KeyVersion[]): boolean {
  return versions.some((one) => one.version > version && one.active_from_ms < active_from_ms);
}

function publishedStateOf(
  { version, state, destroyed_at_ms, erase_after_ms }: KeyVersion,
  nowMs: number,
): PublishedVersion {
  const isGone = state === 'destroyed' && (erase_after_ms ?? 0) <= nowMs;
  return { version, phase: isGone ? 'erased' : state, destroyed_at_ms };
}

/** Lists, in order, the events that took a version from `was` to `is`. */
function stepsOf(was: PublishedVersion | undefined, is: PublishedVersion): VersionEventType[] {
  const isTakenBack = was?.phase === 'destroyed' && was.destroyed_at_ms !== is.destroyed_at_ms;
  const from = isTakenBack ? 'retired' : was?.phase;
  const reached = PHASES.slice(placeOf(from) + 1, placeOf(is.phase) + 1).map((phase) => REACHED[phase]);
  return isTakenBack ? ['key.undestroyed', ...reached] : reached;
}

/**
 * Whether this replica's view of a version is older than the published one. A replica with a slow clock must not undo
 * what another has published.
 */
function isBehind(was: PublishedVersion | undefined, is: PublishedVersion): was is PublishedVersion {
  const isTakenBack = was?.phase === 'destroyed' && was.destroyed_at_ms !== is.destroyed_at_ms;
  return was !== undefined && !isTakenBack && placeOf(is.phase) < placeOf(was.phase);
}

function placeOf(phase: Phase | undefined): number {
  return phase === undefined ? -1 : PHASES.indexOf(phase);
}

function versionEvent(
  type: VersionEventType,
  { name, versions }: KeyringView,
  is: KeyVersion,
  was: PublishedVersion | undefined,
  nowMs: number,
): CloudEvent {
  const { version, kid, created_at_ms, active_from_ms, destroyed_at_ms, erase_after_ms } = is;
  const later = versions().filter((one) => one.version > version);
  const happened: Partial<Record<KeyEventType, number | null>> = {
    'key.rotated': created_at_ms,
    'key.activated': active_from_ms,
    'key.retired': Math.min(nowMs, ...later.map((one) => one.active_from_ms)),
    'key.destroyed': destroyed_at_ms,
    // The exact time of the restore is only in the keyring's change log, so use the time of the next destruction as an
    // upper bound.
    'key.undestroyed': destroyed_at_ms,
    'key.erased': erase_after_ms,
  };
  // A version can be destroyed and restored more than once.
  const ends = { 'key.destroyed': destroyed_at_ms, 'key.undestroyed': was?.destroyed_at_ms };
  const end = type === 'key.destroyed' || type === 'key.undestroyed' ? `.${ends[type]}` : '';
  return buildOwnEvent({
    type,
    source: KEYS_SOURCE,
    subject: `/keys/${name}`,
    incarnation: incarnationOf(versions()),
    id: `${name}.${version}.${created_at_ms}.${type}${end}`,
    time: timeOf(happened[type] ?? nowMs),
    data: {
      key: name,
      version: BigInt(version),
      kid,
      active_from: timeOf(active_from_ms),
      erase_after: erase_after_ms === null ? null : timeOf(erase_after_ms),
    },
  });
}

function minVersionEvent(
  { name, versions }: KeyringView,
  published: PublishedKey,
  minVersion: number,
): CloudEvent {
  const incarnation = incarnationOf(versions());
  return buildOwnEvent({
    type: minVersion > published.min_version ? 'key.barred' : 'key.unbarred',
    source: KEYS_SOURCE,
    subject: `/keys/${name}`,
    incarnation,
    id: `${name}.${incarnation}.min-version.${published.number}.${minVersion}`,
    data: { key: name, min_version: BigInt(minVersion), before: BigInt(published.min_version) },
  });
}

/** Distinguishes a recreated keyring from the original, since both start with the same version numbers. */
function incarnationOf([first]: readonly KeyVersion[]): string {
  return String(first?.created_at_ms ?? 0);
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString();
}
