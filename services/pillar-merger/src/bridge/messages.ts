import {
  BRIDGE_ERROR_CODES,
  BRIDGE_PAYLOAD_FIELD,
  type BridgeErrorCode,
  type BridgeRequest,
  type BridgeStatus,
  ColonnadeError,
  decodeBridgeRequest,
  type ErrorCode,
  encodeText,
  LIMITS,
  tryDecodeBridgeStatus,
  zBridgeReply,
} from '@colonnade/contracts';
import { getCurrentTraceId } from '@colonnade/service-kit/spans';
import { listCanonicalMembers, stringifyCanonical, stringifyOrdered, type Value } from '@colonnade/value';
import type { MergeResult } from '../handle-merge.ts';
import { UnknownSecretError } from '../lookups/plan.ts';

/** One entry of a master's stream, as read from Redis. */
export type BridgeEntry = {
  master: string;
  id: string;
  /** The request's bytes, or undefined if the entry is malformed. Oversized requests are not kept. */
  data: Buffer | 'too_long' | undefined;
  /** The number of deliveries, including this one. */
  deliveries: number;
};

/** Returns the time at which Redis added an entry, in milliseconds since the epoch. */
export function getEntryTimeMs(entryId: string): number {
  return Number(entryId.slice(0, entryId.indexOf('-')));
}

type RawEntry = [id: Buffer, fields: Buffer[] | null];

/** Parses the entries returned by XREADGROUP, XCLAIM or XRANGE, skipping any that have been deleted. */
export function parseBridgeEntries(master: string, raw: unknown, deliveries: number): readonly BridgeEntry[] {
  if (!Array.isArray(raw)) return [];
  return (raw as (RawEntry | null)[]).flatMap((entry): readonly BridgeEntry[] => {
    const [id, fields] = entry ?? [];
    if (id === undefined || fields === undefined || fields === null) return [];
    const isWellFormed = fields.length === 2 && fields[0]?.toString('latin1') === BRIDGE_PAYLOAD_FIELD;
    return [
      {
        master,
        id: id.toString('latin1'),
        data: isWellFormed ? limitSize(fields[1]) : undefined,
        deliveries,
      },
    ];
  });
}

function limitSize(data: Buffer | undefined): BridgeEntry['data'] {
  return data !== undefined && data.length > LIMITS.bridgeRequestBytes ? 'too_long' : data;
}

/** @throws ColonnadeError `bad_request` if the entry is malformed or too long */
export function requireRequestBytes({ data }: BridgeEntry): Buffer {
  if (data === undefined)
    throw new ColonnadeError('bad_request', 'the entry must have exactly one field, which holds the request');
  if (data === 'too_long') {
    throw new ColonnadeError('bad_request', `the request is longer than ${LIMITS.bridgeRequestBytes} bytes`);
  }
  return data;
}

/** @throws ColonnadeError `bad_request`, or `forbidden` if the request names a master other than the stream's owner */
export function parseRequest(entry: BridgeEntry, json: Buffer): BridgeRequest | BridgeStatus {
  const request = tryDecodeBridgeStatus(json) ?? decodeBridgeRequest(json);
  // Only this master can write to its stream, so the stream's name can be trusted.
  if (request.master !== entry.master)
    throw new ColonnadeError('forbidden', 'the request names another master');
  return request;
}

/**
 * Returns the error for an old request, which limits how long a compromised Redis can replay a sealed one. For that
 * reason it uses this host's clock rather than Redis's.
 */
export function findClockSkewError({
  sent_at_ms: sentAtMs,
}: BridgeRequest | BridgeStatus): ColonnadeError | undefined {
  if (sentAtMs === undefined) return new ColonnadeError('bad_request', 'a sealed request needs sent_at_ms');
  if (Math.abs(Date.now() - sentAtMs) <= LIMITS.bridgeClockDifferenceMs) return undefined;
  return new ColonnadeError(
    'expired',
    `the request's time differs from the merger's by more than ${LIMITS.bridgeClockDifferenceMs / 1000} s: synchronize the clocks of the master and the mergers`,
  );
}

/** Returns the requested ttl in milliseconds, up to the maximum. An unreadable request gets the maximum. */
export function getRequestTtlMs(request: BridgeRequest | undefined): number {
  return Math.min(request?.ttl_ms ?? LIMITS.bridgeTtlMaxMs, LIMITS.bridgeTtlMaxMs);
}

/**
 * Included in replies that have `marked`, so that a Salt module that can't read it reports this error instead of delivering values
 * of the wrong type.
 */
const NEEDS_NEWER_MODULE = stringifyCanonical({
  code: 'bad_request',
  message: "the pillar has number keys, bytes or large integers: update this master's Colonnade module",
});

/**
 * Serializes a successful reply by hand, because the schema's encoder would walk and copy the pillar twice more.
 * @param sealBytes the number of bytes that sealing will add
 * @throws ColonnadeError `too_large`
 */
export function serializeSuccessReply(
  entryId: string,
  { clock, collections = [], pillar, marked }: MergeResult,
  sealBytes = 0,
): string {
  const head = `"clock":${clock},"collections":${JSON.stringify(collections)}`;
  const text =
    marked === undefined
      ? `{${head},"id":"${entryId}","ok":true,"pillar":${serializePillar(pillar)},"v":1}`
      : `{"error":${NEEDS_NEWER_MODULE},"id":"${entryId}","marked":{${head},"names":${stringifyCanonical([...marked])},"pillar":${serializePillar(pillar)}},"ok":false,"v":1}`;
  return checkReplySize(text, sealBytes);
}

/**
 * @returns `text` unchanged
 * @throws ColonnadeError `too_large`
 */
export function checkReplySize(text: string, sealBytes = 0): string {
  const maxBytes = LIMITS.bridgeReplyBytes - sealBytes;
  // A UTF-16 code unit takes at most three bytes, so most replies don't need to be measured.
  if (3 * text.length <= maxBytes || Buffer.byteLength(text) <= maxBytes) return text;
  throw new ColonnadeError('too_large', `the merged pillar is over ${LIMITS.bridgeReplyBytes} bytes`);
}

/**
 * Caches serialized values, because stored values never change and appear in many replies. A decrypted secret belongs
 * to one reply, so its text is freed with it.
 */
const textCache = new WeakMap<object, string>();

function serializeValue(value: Value): string {
  if (typeof value !== 'object' || value === null) return stringifyCanonical(value);
  const text = textCache.get(value) ?? stringifyOrdered(value);
  textCache.set(value, text);
  return text;
}

/** Serializes a pillar. Names are sorted because they come from several scopes, but each value keeps its key order. */
export function serializePillar(pillar: { readonly [name: string]: Value }): string {
  const names = Object.keys(pillar);
  // `sort()` compares UTF-16 code units, which gives the wrong order for names with surrogate pairs.
  if (names.some((name) => SURROGATE.test(name))) {
    const sorted = listCanonicalMembers({ ...pillar }).map(
      ({ name, text }) => `${stringifyCanonical(name)}:${text}`,
    );
    return `{${sorted.join(',')}}`;
  }
  const members = names
    .sort()
    .map((name) => `${stringifyCanonical(name)}:${serializeValue(pillar[name] as Value)}`);
  return `{${members.join(',')}}`;
}

const SURROGATE = /[\ud800-\udfff]/;

export function serializeErrorReply(entryId: string, error: ColonnadeError): string {
  return encodeText(zBridgeReply, { v: 1, id: entryId, ok: false, error: toTracedBridgeError(error) });
}

/** Returns the code and message that a master sees for an error, including the trace id. */
export function toTracedBridgeError(error: ColonnadeError): { code: BridgeErrorCode; message: string } {
  const { code, message: reason } = toBridgeError(error);
  const traceId = getCurrentTraceId();
  return { code, message: traceId === undefined ? reason : `${reason} (trace ${traceId})` };
}

/** Leaves room for a trace id within the 512 characters allowed for a reply's message. */
const MAX_MESSAGE_CHARS = 470;

const BRIDGE_CODE_BY_ERROR: Partial<Record<ErrorCode, BridgeErrorCode>> = {
  bus_unavailable: 'unavailable',
  redis_unavailable: 'unavailable',
  value_invalid: 'bad_request',
  precondition_failed: 'stale_inventory',
  rate_limited: 'overloaded',
  misconfigured: 'unavailable',
  key_not_configured: 'kms_refused',
  kid_unknown: 'kms_refused',
  decrypt_failed: 'kms_refused',
};

/** Maps any error to a bridge error. Unknown errors become `internal`, and their message is withheld. */
export function toBridgeError(error: ColonnadeError): { code: BridgeErrorCode; message: string } {
  const bridgeCode =
    error instanceof UnknownSecretError
      ? 'unknown_secret'
      : (BRIDGE_ERROR_CODES.find((code) => code === error.code) ?? BRIDGE_CODE_BY_ERROR[error.code]);
  if (bridgeCode === undefined) return { code: 'internal', message: 'an unexpected error' };
  return { code: bridgeCode, message: error.message.slice(0, MAX_MESSAGE_CHARS).toWellFormed() };
}
