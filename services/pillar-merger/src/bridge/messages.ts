import {
  BRIDGE_ERROR_CODES,
  BRIDGE_FIELD,
  type BridgeErrorCode,
  type BridgeRequest,
  ColonnadeError,
  type ErrorCode,
  encodeText,
  LIMITS,
  readBridgeRequest,
  zBridgeReply,
} from '@colonnade/contracts';
import { currentTraceId } from '@colonnade/service-kit/spans';
import { canonicalMembers, canonicalText, orderedText, type Value } from '@colonnade/value';
import type { MergeAnswer } from '../answer-merge.ts';
import type { Opened } from './seals.ts';

/** One entry of a master's stream, as it came from Redis. */
export type Entry = {
  master: string;
  id: string;
  /** The request's bytes; undefined when the entry is not of our making. What is too long is not kept. */
  data: Buffer | 'too_long' | undefined;
  /** How often it was handed out, this time included. */
  deliveries: number;
};

/** The Redis clock at which an entry was added, milliseconds since the epoch. */
export function startOf(entryId: string): number {
  return Number(entryId.slice(0, entryId.indexOf('-')));
}

type RawEntry = [id: Buffer, fields: Buffer[] | null];

/** Entries of XREADGROUP, XCLAIM and XRANGE; one that was deleted meanwhile is left out. */
export function toEntries(master: string, raw: unknown, deliveries: number): readonly Entry[] {
  if (!Array.isArray(raw)) return [];
  return (raw as (RawEntry | null)[]).flatMap((entry): readonly Entry[] => {
    const [id, fields] = entry ?? [];
    if (id === undefined || fields === undefined || fields === null) return [];
    const isOurs = fields.length === 2 && fields[0]?.toString('latin1') === BRIDGE_FIELD;
    return [{ master, id: id.toString('latin1'), data: isOurs ? bounded(fields[1]) : undefined, deliveries }];
  });
}

function bounded(data: Buffer | undefined): Entry['data'] {
  return data !== undefined && data.length > LIMITS.bridgeRequestBytes ? 'too_long' : data;
}

/** The bytes of an entry's request. @throws ColonnadeError `bad_request` */
export function requestBytesOf({ data }: Entry): Buffer {
  if (data === undefined)
    throw new ColonnadeError('bad_request', 'the entry does not have the one field of a request');
  if (data === 'too_long') {
    throw new ColonnadeError('bad_request', `the request is longer than ${LIMITS.bridgeRequestBytes} bytes`);
  }
  return data;
}

/**
 * Reads the request of an entry.
 * @throws ColonnadeError `bad_request`, `expired`, or `forbidden` when it names another master than its stream does
 */
export function parseRequest(entry: Entry, { json, seal }: Opened): BridgeRequest {
  const request = readBridgeRequest(json);
  // Only this master may write to its stream, so the stream's name tells the truth.
  if (request.master !== entry.master)
    throw new ColonnadeError('forbidden', 'the request names another master');
  if (seal !== undefined) requireRecent(request);
  return request;
}

/** Limits how long Redis can repeat a sealed request. So this host's clock counts here, and not that of Redis. */
function requireRecent({ sent_at_ms: sentAtMs }: BridgeRequest): void {
  if (sentAtMs === undefined) throw new ColonnadeError('bad_request', 'a sealed request needs sent_at_ms');
  if (Math.abs(Date.now() - sentAtMs) <= LIMITS.bridgeClockDifferenceMs) return;
  throw new ColonnadeError(
    'expired',
    `the request's time is more than ${LIMITS.bridgeClockDifferenceMs / 1000} s from the merger's: set the clocks of master and mergers`,
  );
}

/** Milliseconds a request may take from its entry's id on: as it asks, capped; the cap when it cannot be read. */
export function ttlOf(request: BridgeRequest | undefined): number {
  return Math.min(request?.ttl_ms ?? LIMITS.bridgeTtlMaxMs, LIMITS.bridgeTtlMaxMs);
}

/** A module that knows no markers reads a reply with `marked` as this error, and so delivers no wrong types. */
const NEEDS_NEWER_MODULE = canonicalText({
  code: 'bad_request',
  message: "the pillar has number keys, bytes or large integers: update this master's Colonnade module",
});

/**
 * The text of a good reply. Written out here and not by the schema's encoder, which would walk and copy the
 * whole pillar twice more.
 * @param sealBytes what sealing will add
 * @throws ColonnadeError `too_large`
 */
export function successText(entryId: string, { clock, pillar, marked }: MergeAnswer, sealBytes = 0): string {
  const text =
    marked === undefined
      ? `{"clock":${clock},"id":"${entryId}","ok":true,"pillar":${pillarText(pillar)},"v":1}`
      : `{"error":${NEEDS_NEWER_MODULE},"id":"${entryId}","marked":{"clock":${clock},"names":${canonicalText([...marked])},"pillar":${pillarText(pillar)}},"ok":false,"v":1}`;
  return checkReplySize(text, sealBytes);
}

/** @returns the same text @throws ColonnadeError `too_large` */
export function checkReplySize(text: string, sealBytes = 0): string {
  const room = LIMITS.bridgeReplyBytes - sealBytes;
  // A text of n units has at least n bytes, so most replies need no second count.
  if (3 * text.length <= room || Buffer.byteLength(text) <= room) return text;
  throw new ColonnadeError('too_large', `the merged pillar is over ${LIMITS.bridgeReplyBytes} bytes`);
}

/**
 * Stored values never change and appear in many replies. An opened secret belongs to one reply, and its text is freed
 * with it.
 */
const texts = new WeakMap<object, string>();

function textOf(value: Value): string {
  if (typeof value !== 'object' || value === null) return canonicalText(value);
  const text = texts.get(value) ?? orderedText(value);
  texts.set(value, text);
  return text;
}

/** The text of a pillar: names sorted, for they come from several scopes; each value with its keys in their order. */
export function pillarText(pillar: { readonly [name: string]: Value }): string {
  const names = Object.keys(pillar);
  // With surrogates, the order by code points differs from that of sort().
  if (names.some((name) => SURROGATE.test(name))) {
    const sorted = canonicalMembers({ ...pillar }).map(({ name, text }) => `${canonicalText(name)}:${text}`);
    return `{${sorted.join(',')}}`;
  }
  const members = names.sort().map((name) => `${canonicalText(name)}:${textOf(pillar[name] as Value)}`);
  return `{${members.join(',')}}`;
}

const SURROGATE = /[\ud800-\udfff]/;

export function errorText(entryId: string, error: ColonnadeError): string {
  return encodeText(zBridgeReply, { v: 1, id: entryId, ok: false, error: failureOf(error) });
}

/** What a master is told of an error: its code, and its message with the id of the trace. */
export function failureOf(error: ColonnadeError): { code: BridgeErrorCode; message: string } {
  const { code, message: reason } = toBridgeError(error);
  const traceId = currentTraceId();
  return { code, message: traceId === undefined ? reason : `${reason} (trace ${traceId})` };
}

/** Leaves room for the id of a trace within the 512 characters of a reply's message. */
const MAX_MESSAGE = 470;

const MEANT: Partial<Record<ErrorCode, BridgeErrorCode>> = {
  bus_unavailable: 'unavailable',
  redis_unavailable: 'unavailable',
  value_invalid: 'bad_request',
  rate_limited: 'overloaded',
  misconfigured: 'unavailable',
  key_not_configured: 'kms_refused',
  kid_unknown: 'kms_refused',
  decrypt_failed: 'kms_refused',
};

/** Maps every error to a code of the bridge. An unknown one becomes `internal`, without its text. */
export function toBridgeError(error: ColonnadeError): { code: BridgeErrorCode; message: string } {
  const own = BRIDGE_ERROR_CODES.find((code) => code === error.code) ?? MEANT[error.code];
  if (own === undefined) return { code: 'internal', message: 'an unexpected fault' };
  return { code: own, message: error.message.slice(0, MAX_MESSAGE).toWellFormed() };
}
