import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  decode,
  describeKeyringMismatch,
  ESTATE_EVENT_TYPES,
  EVENTS_STREAM,
  encode,
  eventSubject,
  type InstallationFault,
  type KeyringIdentity,
  kmsRecordStore,
  STREAMS_MARK_SUBJECT,
  type StreamsMark,
  startCall,
  zCloudEvent,
  zStreamsMark,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { Logger } from '@colonnade/service-kit';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import { createKmsClient } from '../kms/kms.ts';
import { computeStartOverCode, describeFault, findMismatch, isKekReplaced, type Marks } from './compare.ts';
import { canDecryptSecrets, readOrCreateMark, type StoreMark, swapMark } from './store-mark.ts';

export type InstallationDeps = {
  config: { startOver: string | undefined; storeRestored: boolean };
  store: EstateStore;
  bus: Bus;
  logger: Logger;
  describeKeyring(request: { refresh: boolean }, call: CallContext): Promise<KeyringIdentity>;
};

/** This process's latest findings. */
export type InstallationState = {
  store?: StoreMark;
  streams?: StreamsMark | undefined;
  fault?: InstallationFault | undefined;
  /** Whether all three places have agreed since the process started. */
  hasAgreed?: boolean;
  /** Each test of the secrets is audited, so its result is kept until the store or the keyring changes. */
  sample?: { of: string; canDecrypt: boolean | undefined };
};

const KMS_TIMEOUT_MS = 2000;

/**
 * Compares the store, the keyring and the streams, and marks those that agree. The store is marked first, so that a
 * crash never leaves an empty store that looks lost.
 * @param refresh makes crypto-kms look for keys that its replicas have just created
 * @throws ColonnadeError if the store fails, or a mark cannot be written
 */
export async function reconcileMarks(
  deps: InstallationDeps,
  state: InstallationState,
  refresh = false,
): Promise<void> {
  const { store, bus, logger } = deps;
  const marks = await readMarks(deps, state, refresh);
  const { keyring } = marks;
  if (await isUnnoticedReplacement(deps, marks)) {
    await swapMark(store, marks.store, { ...marks.store, hasPredecessor: true });
    return await reconcileMarks(deps, state);
  }
  const mismatch = findMismatch(marks);
  // Another process may have been writing the marks while they were read.
  if (mismatch !== undefined && !refresh) return await reconcileMarks(deps, state, true);
  if (keyring === undefined && state.fault !== undefined && state.fault.place !== 'streams') return;
  if (keyring === undefined || (mismatch !== undefined && !isAccepted(deps, state, marks))) {
    state.fault = mismatch && describeFault(mismatch, marks, deps.config.startOver);
    return;
  }
  const mark = buildMark(marks, keyring, mismatch !== undefined);
  if (mismatch !== undefined && deps.config.startOver !== undefined)
    mark.acceptedLoss = deps.config.startOver;
  const isChanged = JSON.stringify(mark) !== JSON.stringify(marks.store);
  if (isChanged && !(await swapMark(store, marks.store, mark))) return await reconcileMarks(deps, state);
  state.store = mark;
  const streams = {
    installation: keyring.installation,
    former_ids: [...(mark.formerIds ?? [])],
    keyring_created_ms: keyring.created_ms,
    key: mark.key,
    undone_destructions_ms: mark.undoneDestructionsMs,
  };
  if (mismatch !== undefined) {
    await bus.putEntry(STREAMS_MARK_SUBJECT, encode(zStreamsMark, streams));
    logger.warn({ cause: mismatch.cause }, `continuing as the installation ${keyring.installation}`);
  } else if (findMismatch({ ...marks, store: mark })) return await reconcileMarks(deps, state);
  state.fault = undefined;
  state.hasAgreed ||= marks.hasReadStreams;
  if (marks.hasReadStreams) {
    if (mismatch === undefined) await updateStreamsMark(bus, marks.streams, streams);
    state.streams = streams;
  }
  if (!keyring.has_store)
    await bus.request(kmsRecordStore, { installation: keyring.installation }, startCall(KMS_TIMEOUT_MS));
}

async function updateStreamsMark(
  bus: Bus,
  found: StreamsMark | undefined,
  wanted: StreamsMark,
): Promise<void> {
  const { key, undone_destructions_ms } = wanted;
  if (found === undefined)
    await bus.putEntry(STREAMS_MARK_SUBJECT, encode(zStreamsMark, wanted), { ifAbsent: true });
  else if (
    found.key?.kid !== key?.kid ||
    found.key?.fingerprint !== key?.fingerprint ||
    String(found.undone_destructions_ms) !== String(undone_destructions_ms)
  )
    await bus.putEntry(STREAMS_MARK_SUBJECT, encode(zStreamsMark, { ...found, key, undone_destructions_ms }));
}

/** Before anything has an ID, only the events of an earlier store show that a new one has taken its place. */
async function isUnnoticedReplacement(
  { config, store, bus }: InstallationDeps,
  marks: Marks,
): Promise<boolean> {
  const { wasEmpty, installation, hasPredecessor } = marks.store;
  if (!wasEmpty || installation || hasPredecessor || marks.streams || marks.keyring?.has_store !== false)
    return false;
  if (config.storeRestored) return false;
  const eventTick = await readEventTick(bus).catch(() => 0);
  // The clock is read last, so that this store's own events are never ahead of it.
  return eventTick > (await readClockAndChangedKeys(store)).clock.tick;
}

/** Returns a tick that the estate has reached according to the streams, or 0. */
async function readEventTick(bus: Bus): Promise<number> {
  const events = await bus.readStream(EVENTS_STREAM, { from: { afterSeq: 0 }, limit: 100 });
  const subjects = ESTATE_EVENT_TYPES.map(eventSubject);
  const event = events.findLast(({ subject }) => subjects.includes(subject));
  return event ? Number(decode(zCloudEvent, event.payload).clock) : 0;
}

async function readMarks(
  { store, bus, describeKeyring }: InstallationDeps,
  state: InstallationState,
  refresh: boolean,
) {
  const mark = await readOrCreateMark(store);
  state.store = mark;
  const [identity, streams] = await Promise.allSettled([
    describeKeyring({ refresh }, startCall(KMS_TIMEOUT_MS)),
    bus.readInstallationMark(),
  ]);
  const hasReadStreams = streams.status === 'fulfilled';
  if (hasReadStreams) state.streams = streams.value;
  const keyring = identity.status === 'fulfilled' ? identity.value : undefined;
  const marks = { store: mark, keyring, streams: state.streams, hasReadStreams };
  const isOriginal = await isOriginalKeyring(bus, marks);
  if (keyring === undefined || (mark.installation !== undefined && !isKekReplaced(marks) && !isOriginal))
    return marks;
  const of = JSON.stringify([keyring, (await readClockAndChangedKeys(store)).clock]);
  if (state.sample?.of !== of)
    state.sample = { of, canDecrypt: await canDecryptSecrets(store, createKmsClient(bus)) };
  return { ...marks, isOriginal, canDecrypt: state.sample.canDecrypt };
}

/**
 * Whether the real keyring has returned after it was missing at the first start with IDs, when a stand-in marked the
 * streams. The real one has never been marked, is older, and was created closer in time to the streams.
 */
async function isOriginalKeyring(bus: Bus, { store, keyring, streams }: Marks): Promise<boolean> {
  const markedMs = streams?.keyring_created_ms;
  if (store.wasEmpty || markedMs === undefined || keyring?.created_ms === undefined) return false;
  if (keyring.has_store || keyring.created_ms >= markedMs) return false;
  const { createdMs } = await bus.readStreamBounds(EVENTS_STREAM);
  return Math.abs(keyring.created_ms - createdMs) < Math.abs(markedMs - createdMs);
}

/** A store and a keyring that were restored together take over the streams that they find at that start. */
function isAccepted({ config }: InstallationDeps, { hasAgreed }: InstallationState, marks: Marks): boolean {
  if (config.startOver === computeStartOverCode(marks)) return true;
  if (marks.isOriginal && marks.canDecrypt !== false) return true;
  const { installation, key } = marks.store;
  if (!config.storeRestored || hasAgreed || installation === undefined || marks.keyring === undefined)
    return false;
  return describeKeyringMismatch({ installation, key }, marks.keyring) === undefined;
}

function buildMark(
  { store, streams }: Marks,
  { installation, keys, undone_destructions_ms = [] }: KeyringIdentity,
  takesOver: boolean,
): StoreMark {
  const undone = [...new Set([...(store.undoneDestructionsMs ?? []), ...undone_destructions_ms])];
  const mark = {
    ...store,
    installation,
    key: keys.at(-1),
    ...(undone.length > 0 && { undoneDestructionsMs: undone }),
  };
  if (!takesOver) return mark;
  const ids = [store.formerIds, store.installation, streams?.installation].flatMap((id) => id ?? []);
  return { ...mark, formerIds: [...new Set(ids)].filter((id) => id !== installation) };
}
