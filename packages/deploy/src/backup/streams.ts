// The NATS JavaScript client does not support snapshots, so this file calls that part of the JetStream API directly.
import { createReadStream } from 'node:fs';
import { open, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  CONTINUED_STREAM_KEY,
  INBOX_STREAM_PREFIX,
  isNoResponders,
  keepOnlyBackupDates,
  ORIGINAL_CREATION_TIME_KEY,
} from '@colonnade/bus';
import {
  AUDIT_STREAM,
  ColonnadeError,
  formatQuantity,
  KMS_SNAPSHOT_SUBJECT,
  KMS_STATE_STREAM,
  SERVICE_EVENTS_STREAM,
  SHARED_FILES_STREAM,
} from '@colonnade/contracts';
import { retry } from '@colonnade/service-kit/retry';
import type { StreamInfo } from '@nats-io/jetstream';
import {
  createInbox,
  type Msg,
  type MsgHdrs,
  millis,
  type NatsConnection,
  nanos,
} from '@nats-io/transport-node';
import { BACKUP_AUDIT_READERS } from '../config/nats.ts';
import type { Installation } from '../installation.ts';
import { listAllStreams, withNats } from '../servers/nats.ts';
import { isVersionAtLeast } from '../text.ts';
import { readNatsRequirement } from './nats-version.ts';
import { renumberInbox } from './renumber-inbox.ts';
import { getTailFile, measureTail, readTail, saveTail } from './stream-tail.ts';

const IDLE_TIMEOUT_MS = 60_000;
/** The keys and the audit queue are quick to copy. */
const MAX_SMALL_STREAM_ATTEMPTS = 20;
/** How long a hold on AUDIT outlives its connection. */
const HOLD_TIMEOUT_MS = 10_000;
const HOLD_REQUEST_TIMEOUT_MS = 10_000;
/** How long a subscription may take to propagate through a cluster. */
const PROPAGATION_TIMEOUT_MS = 5000;
/** The server answers the last chunk only after unpacking the whole stream. */
const UNPACK_TIMEOUT_MS = 30 * 60_000;

/** Whether a stream is a subscriber's inbox, which lives on the exchange. */
export const isSubscriberInboxStream = (stream: string): boolean => stream.startsWith(INBOX_STREAM_PREFIX);
const getNatsUser = (stream: string) => (isSubscriberInboxStream(stream) ? 'exchange' : 'backup');

export const listSavedStreams = async (dir: string): Promise<string[]> =>
  (await readdir(dir)).flatMap((file) => /^(\w.*)\.snapshot$/u.exec(file)?.[1] ?? []);

/**
 * Writes a stream that is in use into a folder. NATS leaves out the messages that are removed before it reaches them, so
 * this makes up for that wherever it matters.
 * @returns the last sequence number in the snapshot, and false if the copy may lack something that matters
 * @throws ColonnadeError `unavailable`, also if the copy may lack the keys
 */
export function saveLiveStream(
  site: Installation,
  name: string,
  dir: string,
): Promise<{ lastSeq: number; isWhole: boolean }> {
  return withNats(site, getNatsUser(name), async (nats) => {
    const readInfo = (): Promise<StreamInfo> => callJetStream(nats, `$JS.API.STREAM.INFO.${name}`, '');
    const needsTail = name === SHARED_FILES_STREAM || isSubscriberInboxStream(name);
    await rm(getTailFile(dir, name), { force: true });
    for (let attempt = 1; ; attempt += 1) {
      const { created, state: before } = await readInfo();
      await using hold = name === AUDIT_STREAM ? await holdAuditRecords(nats) : undefined;
      const saved = await saveStream(nats, name, created, dir);
      const { state } = await readInfo();
      const lastSeq = saved.last_seq;
      if (state.last_seq > lastSeq && needsTail)
        return { lastSeq, isWhole: await saveTail(nats, name, lastSeq, dir) };
      const isWhole = hold
        ? (await hold.release()) || saved.messages === 0 || state.first_seq === saved.first_seq
        : state.last_seq === lastSeq ||
          name !== KMS_STATE_STREAM ||
          !(await haveKeysChanged(nats, before.last_seq));
      if (!isWhole && attempt < MAX_SMALL_STREAM_ATTEMPTS) continue;
      if (!isWhole && name === KMS_STATE_STREAM)
        throw new ColonnadeError(
          'unavailable',
          `${name} kept changing, so its copy may lack the keys: try again later`,
        );
      return { lastSeq, isWhole };
    }
  });
}

/** Whether the keys were replaced after a sequence number. The other writes are barriers, which every read adds. */
async function haveKeysChanged(nats: NatsConnection, afterSeq: number): Promise<boolean> {
  const query = JSON.stringify({ last_by_subj: KMS_SNAPSHOT_SUBJECT });
  const { message } = await callJetStream(nats, `$JS.API.STREAM.MSG.GET.${KMS_STATE_STREAM}`, query);
  return message.seq > afterSeq;
}

/**
 * Adds a reader that acknowledges nothing, so that AUDIT keeps its records. NATS removes it once nobody listens to it:
 * if this process dies, and after a restore. `release` returns false if it was not there all along.
 */
export async function holdAuditRecords(
  nats: NatsConnection,
): Promise<AsyncDisposable & { release(): Promise<boolean> }> {
  const listener = nats.subscribe(createInbox('_INBOX.backup'), { callback() {} });
  const call = (verb: string, reader: string, body = '') =>
    callJetStream(
      nats,
      `$JS.API.CONSUMER.${verb}.${AUDIT_STREAM}.${reader}`,
      body,
      HOLD_REQUEST_TIMEOUT_MS,
    ).then(
      () => true,
      () => false,
    );
  let heldReader: string | undefined;
  for (const reader of BACKUP_AUDIT_READERS) {
    // NATS refuses to create a reader that exists with another subject, so no two backups share one.
    const config = {
      durable_name: reader,
      deliver_subject: listener.getSubject(),
      headers_only: true,
      max_ack_pending: 1,
      ack_policy: 'explicit',
      inactive_threshold: nanos(HOLD_TIMEOUT_MS),
    };
    if (
      await call('CREATE', reader, JSON.stringify({ stream_name: AUDIT_STREAM, action: 'create', config }))
    ) {
      heldReader = reader;
      break;
    }
  }
  const release = async (): Promise<boolean> => {
    const reader = heldReader;
    heldReader = undefined;
    const wasHeld = reader !== undefined && (await call('DELETE', reader));
    listener.unsubscribe();
    return wasHeld;
  };
  return { release, [Symbol.asyncDispose]: async () => void (await release()) };
}

/**
 * Recreates the streams that `saveStream` wrote.
 * @param isMove set if nothing was written to the originals after their copy, and nothing will be
 * @throws ColonnadeError `conflict` before the first stream is restored, or an error from `restoreStream`
 */
export async function restoreStreams(
  site: Installation,
  dir: string,
  verify: boolean,
  isMove = false,
): Promise<void> {
  const names = await listSavedStreams(dir);
  const conflictingNames = (await listAllStreams(site))
    .map(({ config }) => config.name)
    .filter((name) => names.includes(name));
  if (conflictingNames.length > 0) {
    throw new ColonnadeError(
      'conflict',
      `no stream was restored, because NATS already has ${conflictingNames.join(', ')}: restore to servers without these streams`,
    );
  }
  for (const name of names)
    await withNats(site, getNatsUser(name), async (nats) => {
      await restoreStream(nats, name, dir, verify, isMove);
      if (isSubscriberInboxStream(name) && !isMove) await renumberInbox(nats, name);
    });
}

/**
 * Sends a chunk, retrying while the subject has no subscribers. In a cluster, our server may learn of the subscription
 * late. Retrying is safe because no one received the request.
 */
async function send(
  nats: NatsConnection,
  subject: string,
  body: string | Uint8Array,
  timeout: number,
  headers?: MsgHdrs,
): Promise<Msg> {
  const retryOptions = { timeoutMs: PROPAGATION_TIMEOUT_MS, pause: 50, isTransient: isNoResponders };
  return await retry(retryOptions, () =>
    nats.request(subject, body, { timeout, ...(headers && { headers }) }),
  );
}

async function callJetStream(
  nats: NatsConnection,
  subject: string,
  body: string | Uint8Array,
  timeout = IDLE_TIMEOUT_MS,
  headers?: MsgHdrs,
) {
  const text = (await send(nats, subject, body, timeout, headers)).string();
  const reply = text.startsWith('-ERR') ? { error: { description: text } } : JSON.parse(text || '{}');
  if (reply.error)
    throw new ColonnadeError('unavailable', `NATS refuses ${subject}: ${reply.error.description}`);
  return reply;
}

/**
 * Writes a stream and its consumers' positions to NAME.json and NAME.snapshot.
 * @returns the stream's state when the copy began
 * @throws ColonnadeError `unavailable`
 */
export async function saveStream(
  nats: NatsConnection,
  name: string,
  created: string,
  dir: string,
): Promise<StreamInfo['state']> {
  const chunks = nats.subscribe(createInbox('_INBOX.backup'));
  const request = JSON.stringify({ deliver_subject: chunks.getSubject() });
  const { config, state } = await callJetStream(nats, `$JS.API.STREAM.SNAPSHOT.${name}`, request);
  const { [CONTINUED_STREAM_KEY]: identity = created, ...metadata } = config.metadata ?? {};
  config.metadata = { [ORIGINAL_CREATION_TIME_KEY]: created, ...keepOnlyBackupDates(metadata) };
  await writeFile(
    path.join(dir, `${name}.json`),
    JSON.stringify({ config, state, identity, server_version: nats.info?.version }),
    { mode: 0o600 },
  );
  await using file = await open(path.join(dir, `${name}.snapshot`), 'w', 0o600);
  using idleTimer = setTimeout(() => chunks.unsubscribe(), IDLE_TIMEOUT_MS);
  for await (const chunk of chunks) {
    if ((chunk.headers?.code ?? 0) >= 300) break;
    if (chunk.data.length === 0) return state;
    await file.appendFile(chunk.data);
    chunk.respond();
    idleTimer.refresh();
  }
  throw new ColonnadeError('unavailable', `NATS aborted the snapshot of ${name}`);
}

/**
 * Recreates a stream from its snapshot and its tail, with a single copy. Provisioning adds the other copies, or
 * pillar-api does for an inbox.
 * @returns the number of messages from the snapshot
 * @throws ColonnadeError `unavailable`; with `verify`, `unprocessable` if messages are missing; `misconfigured` for any
 * failure on a server that is older than the backup's
 */
export async function restoreStream(
  nats: NatsConnection,
  name: string,
  dir: string,
  verify: boolean,
  isMove = false,
): Promise<number> {
  const version = nats.info?.version ?? '';
  try {
    return await loadStream(nats, name, dir, verify, isMove);
  } catch (error) {
    const { writer } = await readNatsRequirement(dir, [name]);
    if (isVersionAtLeast(version, writer)) throw error;
    // Leave out the server's words, which would pass for damage.
    throw new ColonnadeError(
      'misconfigured',
      `nats-server ${version} could not load ${name}, which needs nats-server ${writer} or later`,
    );
  }
}

async function loadStream(
  nats: NatsConnection,
  name: string,
  dir: string,
  verify: boolean,
  isMove: boolean,
): Promise<number> {
  const { config, state, identity } = JSON.parse(await readFile(path.join(dir, `${name}.json`), 'utf8'));
  if (isMove) config.metadata[CONTINUED_STREAM_KEY] = identity;
  // The copy may also have messages that were removed meanwhile, which a full stream would have no room for.
  if (config.max_bytes > 0) config.max_bytes += measureTail(dir, name);
  const request = JSON.stringify({ config: { ...config, num_replicas: 1 }, state });
  const { deliver_subject: subject } = await callJetStream(nats, `$JS.API.STREAM.RESTORE.${name}`, request);
  for await (const chunk of createReadStream(path.join(dir, `${name}.snapshot`)))
    await callJetStream(nats, subject, chunk);
  const { messages, last_seq }: StreamInfo['state'] = (
    await callJetStream(nats, subject, '', UNPACK_TIMEOUT_MS)
  ).state;
  for await (const message of readTail(dir, name))
    await callJetStream(nats, message.subject, message.data, IDLE_TIMEOUT_MS, message.headers);
  const isComplete =
    last_seq >= state.last_seq && (messages >= state.messages || canShrink({ config, state }));
  if (isComplete || !verify) return messages;
  throw new ColonnadeError(
    'unprocessable',
    `the restored ${name} has ${formatQuantity(messages, 'message')} up to number ${last_seq}, and the backup recorded ${state.messages} up to ${state.last_seq}`,
  );
}

/**
 * Whether the restored stream may legitimately have fewer messages, because some expired after the backup or were
 * consumed, replaced or trimmed during it.
 */
function canShrink({ config, state }: Pick<StreamInfo, 'config' | 'state'>): boolean {
  const hasExpired = config.max_age > 0 && Date.parse(state.first_ts) + millis(config.max_age) < Date.now();
  const isEmptied = isSubscriberInboxStream(config.name) || config.name === SERVICE_EVENTS_STREAM;
  return hasExpired || isEmptied || config.max_msgs_per_subject > 0;
}
