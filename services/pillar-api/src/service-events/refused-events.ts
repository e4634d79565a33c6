import { type Bus, isNotPermitted } from '@colonnade/bus';
import {
  ColonnadeError,
  decode,
  EVENTS_DEAD_PER_SERVICE,
  EVENTS_DEAD_STREAM,
  eventsDeadSubject,
  HEADER_BATCH_IDS,
  HEADER_HOOKS_SUCCEEDED,
  LIMITS,
  parseMessage,
  type Rights,
  toIsoTime,
  zDeadLetter,
} from '@colonnade/contracts';
import type { OutsideServiceRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { maySeeHookOutput, WITHHELD_HOOK_OUTPUT } from '../auth/hook-output.ts';
import { stripEventData } from './dead-letters.ts';
import { hasSecretEventFields } from './event-types.ts';
import { getVisibleSinceMs } from './visible-since.ts';

/**
 * Lists a service's refused events, and those whose hooks failed and have not succeeded since, newest first.
 * @throws ColonnadeError `conflict` if NATS denies the request | `unavailable`, `bus_unavailable`
 */
export async function listRefusedEvents(
  bus: Pick<Bus, 'readStream'>,
  service: OutsideServiceRecord,
  rights: Rights,
) {
  const range = { from: { afterSeq: 0 }, limit: LIMITS.pageRows, subject: eventsDeadSubject(service.id) };
  const deadLetters = await bus.readStream(EVENTS_DEAD_STREAM, range).catch(rethrowWithAdvice);
  const succeededSeqs = new Set<number>();
  // The schema may have marked a secret only after the event was refused.
  const hidesData = hasSecretEventFields(service);
  const sinceMs = getVisibleSinceMs(rights, service);
  const items = deadLetters.toReversed().flatMap(({ payload, headers, storedAtMs }) => {
    const { reason, detail, seq, payload_b64, audit_id } = decode(zDeadLetter, payload);
    if (headers?.get(HEADER_HOOKS_SUCCEEDED)) succeededSeqs.add(seq);
    if (succeededSeqs.has(seq) || storedAtMs < sinceMs) return [];
    const body = decodeBody(payload_b64);
    const event = hidesData ? stripEventData(body) : body;
    const isWithheld = reason === 'hook_failed' && !maySeeHookOutput(rights);
    return {
      at: toIsoTime(storedAtMs),
      reason,
      detail: isWithheld ? WITHHELD_HOOK_OUTPUT : detail,
      event,
      number: seq || undefined,
      audit_id,
      batch_ids: headers?.get(HEADER_BATCH_IDS)?.split(',').filter(Boolean).map(decodeURIComponent),
    };
  });
  const isFull = deadLetters.length >= EVENTS_DEAD_PER_SERVICE;
  return { items, is_cut: isFull && deadLetters.every(({ storedAtMs }) => storedAtMs >= sinceMs) };
}

/** Returns null for a body that was cut in the middle of its JSON. */
function decodeBody(base64: string): Value {
  try {
    return parseMessage(Buffer.from(base64, 'base64'));
  } catch (error) {
    if (error instanceof ColonnadeError) return null;
    throw error;
  }
}

function rethrowWithAdvice(cause: unknown): never {
  if (!isNotPermitted(cause)) throw cause;
  const advice = `load this release's colonnade.conf into NATS, or run "colonnade events dead"`;
  throw new ColonnadeError('conflict', `pillar-api may not read refused events: ${advice}`, { cause });
}
