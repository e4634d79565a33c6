import { createHash } from 'node:crypto';
import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  type ColonnadeError,
  clipText,
  type DeadLetterReason,
  encode,
  eventsDeadSubject,
  HEADER_BATCH_IDS,
  LIMITS,
  serviceEventSubject,
  zDeadLetter,
  zServiceEventType,
} from '@colonnade/contracts';
import type { OutsideServiceRecord } from '@colonnade/estate-store';
import { stringifyCanonical, type Value } from '@colonnade/value';
import { hasSecretEventFields } from './event-types.ts';

/** The fields that are kept even when an event's data is dropped. */
const ENVELOPE_FIELDS = ['id', 'type', 'subject', 'time'] as const;
const MAX_DETAIL_CHARS = 512;
const MAX_BATCH_IDS_CHARS = 32_768;
/** An oversized event is shortened by this many characters at a time until it fits. */
const TRUNCATION_STEP_CHARS = 256;

/**
 * Stores a rejected event for the service's developers (`colonnade events dead`). An immediate retry of the same event
 * does not create a second dead letter.
 * @param body the body as received, which may not be an event at all
 * @throws ColonnadeError `bus_unavailable` if it could not be stored
 */
export async function deadLetterServiceEvent(
  bus: Pick<Bus, 'publishDurable'>,
  service: OutsideServiceRecord,
  body: Value,
  {
    reason,
    error,
    batch = [],
  }: { reason: DeadLetterReason; error: ColonnadeError; batch?: readonly Value[] | undefined },
  call: CallContext,
): Promise<void> {
  const payloadText = hasSecretEventFields(service)
    ? stringifyCanonical(stripEventData(body))
    : serializeTruncated(body);
  const deadLetter = {
    reason,
    detail: clipText(error.message, MAX_DETAIL_CHARS),
    seq: 0,
    subject: serviceEventSubject(service.id, getEventType(body)),
    payload_b64: Buffer.from(payloadText).subarray(0, LIMITS.serviceEventDeadBytes).toString('base64'),
    ...(call.auditID === undefined ? {} : { audit_id: call.auditID }),
  };
  const batchIds = formatBatchIds(batch);
  const digest = createHash('sha256')
    .update(`${service.id}\n${reason}\n${batchIds}`)
    .update(stringifyCanonical(body));
  await bus.publishDurable(
    {
      subject: eventsDeadSubject(service.id),
      msgId: `dead:${digest.digest('hex')}`,
      payload: encode(zDeadLetter, deadLetter),
      allowDuplicate: true,
      ...(batchIds !== '' && { headers: { [HEADER_BATCH_IDS]: batchIds } }),
    },
    call,
  );
}

/**
 * Serializes the event as JSON. If it is too long, keeps the envelope, which has the ID, and the `beginning` of the
 * JSON.
 */
function serializeTruncated(body: Value): string {
  const fullText = stringifyCanonical(body);
  const fits = (text: string) => Buffer.byteLength(text) <= LIMITS.serviceEventDeadBytes;
  let text = fullText;
  for (let chars = LIMITS.serviceEventDeadBytes; !fits(text) && chars > 0; chars -= TRUNCATION_STEP_CHARS)
    text = stringifyCanonical({ ...stripEventData(body), beginning: clipText(fullText, chars) });
  return text;
}

function formatBatchIds(batch: readonly Value[]): string {
  const ids = batch.slice(0, LIMITS.eventsPerRequest).flatMap((body) => stripEventData(body).id || []);
  const text = ids.map((id) => encodeURIComponent(id.toWellFormed())).join();
  return text.length > MAX_BATCH_IDS_CHARS ? text.slice(0, text.lastIndexOf(',', MAX_BATCH_IDS_CHARS)) : text;
}

function getFields(body: Value): Readonly<Record<string, Value>> {
  return typeof body === 'object' && body !== null && !Array.isArray(body) ? body : {};
}

/** Keeps only the envelope's string fields, because the data may hold a secret under any name. */
export function stripEventData(body: Value): Record<string, string> {
  const fields = getFields(body);
  return Object.fromEntries(
    ENVELOPE_FIELDS.flatMap((name) => {
      const value = fields[name];
      return typeof value === 'string' ? [[name, clipText(value, LIMITS.nameBytes)]] : [];
    }),
  );
}

function getEventType(body: Value): string {
  const { type } = getFields(body);
  return zServiceEventType.safeParse(type).data ?? '-';
}
