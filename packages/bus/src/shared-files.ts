import { ColonnadeError, SHARED_FILES_PREFIX, SHARED_FILES_STREAM } from '@colonnade/contracts';
import { JetStreamApiCodes, jetstream, jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { toMaxPayloadError } from './max-payload.ts';

/**
 * The stream of shared files, with one message per key. Reads go to the leader, so they see every earlier write. Each
 * function throws ColonnadeError `conflict` (the stream is missing or full) or `bus_unavailable`.
 */
export type SharedFilesStream = {
  get(key: string): Promise<{ seq: number; data: Uint8Array } | undefined>;
  /**
   * @param lastSeq write only if this is the key's current message; 0 requires a new key
   * @returns false if that condition fails
   */
  put(key: string, data: Uint8Array, expiresAtMs: number, lastSeq?: number): Promise<boolean>;
  /** Lists the last token of each key that is one level below this one. */
  list(key: string): Promise<string[]>;
};

const STORE_FAILED = 10077;
/** A cluster returns 10164 while another write to the subject is in progress. */
const CONFLICT_CODES: readonly unknown[] = [JetStreamApiCodes.StreamWrongLastSequence, 10164];

export function openSharedFiles(connection: NatsConnection): SharedFilesStream {
  const getStreamApi = async () => (await jetstreamManager(connection, { checkAPI: false })).streams;
  const toSubject = (key: string) => `${SHARED_FILES_PREFIX}.${key}`;
  return {
    async get(key) {
      const query = { last_by_subj: toSubject(key) };
      return (
        (await (await getStreamApi()).getMessage(SHARED_FILES_STREAM, query).catch(throwStreamError)) ??
        undefined
      );
    },
    put(key, data, expiresAtMs, lastSeq) {
      const ttl = `${Math.max(1, Math.ceil((expiresAtMs - Date.now()) / 1000))}s`;
      const expect = lastSeq === undefined ? {} : { lastSubjectSequence: lastSeq };
      return jetstream(connection)
        .publish(toSubject(key), data, { ttl, expect })
        .then(
          () => true,
          (error) => {
            if (CONFLICT_CODES.includes(error.code)) return false;
            throw (
              toMaxPayloadError(connection, error, 'a part of the file', 'bus_unavailable') ??
              throwStreamError(error)
            );
          },
        );
    },
    async list(key) {
      const filter = { subjects_filter: toSubject(`${key}.*`) };
      const { state } = await (await getStreamApi())
        .info(SHARED_FILES_STREAM, filter)
        .catch(throwStreamError);
      return Object.keys(state.subjects ?? {}).map((subject) => subject.slice(subject.lastIndexOf('.') + 1));
    },
  };
}

function throwStreamError(cause: { code?: unknown }): never {
  if (cause.code !== JetStreamApiCodes.StreamNotFound && cause.code !== STORE_FAILED)
    throw new ColonnadeError('bus_unavailable', `the stream ${SHARED_FILES_STREAM} does not answer`, {
      cause,
    });
  const reason =
    'there is no space for shared files: set or raise SHARED_FILES_MAX_MIB, then provision the streams again';
  throw new ColonnadeError('conflict', reason, { cause });
}
