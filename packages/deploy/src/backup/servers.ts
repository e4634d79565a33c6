// Copies the estate and the streams while the services keep working. docs/decisions/backups.md explains the order.
import { rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  AUDIT_STREAM,
  ColonnadeError,
  decode,
  ESTATE_EVENT_TYPES,
  EVENTS_STREAM,
  eventSubject,
  KMS_STATE_STREAM,
  PILLARS_KEY_NAME,
  zCloudEvent,
} from '@colonnade/contracts';
import type { Clock, OutboxRow } from '@colonnade/estate-store';
import { jetstreamManager } from '@nats-io/jetstream';
import type { Installation } from '../installation.ts';
import { fetchKeys, listAllStreams, withNats } from '../servers/nats.ts';
import { saveEstate } from './estate.ts';
import { ESTATE_FILE } from './manifest.ts';
import { getTailFile } from './stream-tail.ts';
import { isSubscriberInboxStream, saveLiveStream } from './streams.ts';

const MAX_ATTEMPTS = 3;
const PARALLEL_READS = 64;
/** An empty file with this suffix marks a stream whose copy may be incomplete. */
export const PARTIAL_SUFFIX = '.partial';
export const PARTIAL_COPY_ADVICE = 'Take another backup at a quieter time or over a faster link';

/** @returns warnings @throws ColonnadeError `unavailable` */
export async function saveServers(site: Installation, dir: string, deps = { saveEstate }): Promise<string[]> {
  const partialStreams = new Set<string>();
  const save = async (name: string) => {
    const { lastSeq, isWhole } = await saveLiveStream(site, name, dir);
    if (!isWhole) partialStreams.add(name);
    return lastSeq;
  };
  const listNames = async () => (await listAllStreams(site)).map(({ config }) => config.name);
  let names = await listNames();
  for (let attempt = 1; ; attempt += 1) {
    const barredKeys = await describeBarredKeys(site);
    const inboxes = names.filter(isSubscriberInboxStream);
    for (const name of inboxes)
      await save(name).catch(async (error: unknown) => {
        if ((await listNames()).includes(name)) throw error;
      });
    const lastSavedSeq = await save(EVENTS_STREAM);
    await deps.saveEstate(site, dir, (clock) => readPublishedRows(site, lastSavedSeq, clock));
    names = await listNames();
    if (names.includes(KMS_STATE_STREAM)) await save(KMS_STATE_STREAM);
    const hasSameInboxes = names.filter(isSubscriberInboxStream).join() === inboxes.join();
    if (hasSameInboxes && (await describeBarredKeys(site)) === barredKeys) break;
    if (attempt === MAX_ATTEMPTS)
      throw new ColonnadeError('unavailable', 'subscriptions or keys keep changing: try again later');
    const files = [ESTATE_FILE, ...inboxes.flatMap((name) => [`${name}.json`, `${name}.snapshot`])];
    for (const file of files) await rm(path.join(dir, file), { force: true });
    for (const name of inboxes) await rm(getTailFile(dir, name), { force: true });
    partialStreams.clear();
  }
  // AUDIT comes first, because its records move on to other streams.
  for (const name of new Set([AUDIT_STREAM, ...names]))
    if (!isSubscriberInboxStream(name) && name !== EVENTS_STREAM && name !== KMS_STATE_STREAM)
      await save(name);
  // AUDIT needs no mark, because a drill counts its records and so knows for sure.
  for (const name of partialStreams)
    if (name !== AUDIT_STREAM) await writeFile(path.join(dir, name + PARTIAL_SUFFIX), '', { mode: 0o600 });
  return [...partialStreams].map(
    (name) => `warning: ${name} kept changing, so its copy may lack what changed. ${PARTIAL_COPY_ADVICE}`,
  );
}

/**
 * Changes when a version is barred or destroyed, which an earlier copy of the estate may still need.
 * @returns undefined if crypto-kms is down
 */
async function describeBarredKeys(site: Installation): Promise<string | undefined> {
  const key = (await fetchKeys(site).catch(() => [])).find(({ name }) => name === PILLARS_KEY_NAME);
  const destroyedVersions = key?.versions.filter(({ state }) => state === 'destroyed');
  return key && [key.min_version, destroyedVersions?.map(({ version }) => version)].join();
}

/** Rebuilds the outbox rows of the changes up to `clock` whose events were published after `afterSeq`. */
function readPublishedRows(site: Installation, afterSeq: number, clock: Clock): Promise<OutboxRow[]> {
  return withNats(site, 'backup', async (nats) => {
    // Unlike a direct read, this asks the leader, so it never misses an event.
    const { streams } = await jetstreamManager(nats, { checkAPI: false, timeout: 30_000 });
    const lastSeq = (await streams.info(EVENTS_STREAM)).state.last_seq;
    const rows: OutboxRow[] = [];
    for (let seq = afterSeq + 1; seq <= lastSeq; seq += PARALLEL_READS) {
      const reads = Array.from({ length: Math.min(PARALLEL_READS, lastSeq - seq + 1) }, (_, offset) =>
        streams.getMessage(EVENTS_STREAM, { seq: seq + offset }),
      );
      for (const message of await Promise.all(reads)) {
        const type = ESTATE_EVENT_TYPES.find((candidate) => eventSubject(candidate) === message?.subject);
        if (message === null || type === undefined) continue;
        const { id, incarnation, clock: tick, time, subject, data } = decode(zCloudEvent, message.data);
        if (incarnation !== clock.incarnation) continue;
        if (Number(tick) > clock.tick) return rows;
        const index = Number(id.split('.').at(-1));
        rows.push({ tick: Number(tick), index, timeMs: Date.parse(time), type, subject, data });
      }
    }
    return rows;
  });
}
