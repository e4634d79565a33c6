import type { StoredMessage } from '@colonnade/bus';
import { ColonnadeError, parseServiceSource, readStoredEvent, toIsoTime } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { hasSecretEventFields } from './event-types.ts';

type DeliveryFailure = {
  attempts?: number | undefined;
  reason?: string | undefined;
  detail?: string | undefined;
};

/**
 * Converts a cursor to the sequence number after which the page begins.
 * @throws ColonnadeError `unprocessable`
 */
export function parseSeqCursor(cursor = '0'): number {
  if (/^\d{1,16}$/u.test(cursor)) return Number(cursor);
  throw new ColonnadeError('unprocessable', 'cursor: is not from this list', { field: 'cursor' });
}

/**
 * Formats stored events. If an event's service marks secrets in a schema or has been deleted, only its recipient sees
 * the data, and its own words about it.
 */
export async function buildEventViews(
  store: Pick<EstateStore, 'getService'>,
  messages: readonly (StoredMessage & DeliveryFailure)[],
  { isRecipient = false }: { isRecipient?: boolean } = {},
) {
  const isHiddenByService = new Map<string | undefined, boolean>();
  const items = [];
  for (const { seq, storedAtMs, payload, attempts, reason: cause, detail } of messages) {
    const fullEvent = readStoredEvent(payload);
    if (fullEvent === undefined) continue;
    const name = parseServiceSource(String(fullEvent.source));
    if (name !== undefined && !isHiddenByService.has(name)) {
      const service = await store.getService(name);
      isHiddenByService.set(name, service === undefined || hasSecretEventFields(service));
    }
    const { data: _data, data_base64: _bytes, ...envelope } = fullEvent;
    const isHidden = !isRecipient && isHiddenByService.get(name);
    const event = isHidden ? envelope : fullEvent;
    const reason = detail === undefined || isHidden ? cause : `${cause}: ${detail}`;
    items.push({ number: seq, stored_at: toIsoTime(storedAtMs), event, ...(reason && { attempts, reason }) });
  }
  return items;
}

/** Clamps a time to the range that NATS supports, which is nanoseconds since 1970 in 64 bits. */
export function clampToNatsRange(time: string): string {
  return new Date(Math.min(Math.max(Date.parse(time), 1), Date.UTC(2200, 0))).toISOString();
}
