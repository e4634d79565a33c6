import type { StoredMessage } from '@colonnade/bus';
import { ColonnadeError, serviceOfSource } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { readEvent } from '../estate/read-event.ts';
import { viewTime } from '../estate/view-fields.ts';
import { marksSecrets } from './own-types.ts';

/** The sequence number after which a page begins. @throws ColonnadeError `unprocessable` */
export function seqOfCursor(cursor = '0'): number {
  if (/^\d{1,15}$/u.test(cursor)) return Number(cursor);
  throw new ColonnadeError('unprocessable', 'cursor: is not from this list', { field: 'cursor' });
}

/** Stored events for an admin. The data is left out if the event's service marks secrets in a schema, or was deleted. */
export async function viewEvents(store: Pick<EstateStore, 'getService'>, messages: readonly StoredMessage[]) {
  const hidden = new Map<string | undefined, boolean>();
  const items = [];
  for (const { seq, storedAtMs, payload } of messages) {
    const whole = readEvent(payload);
    if (whole === undefined) continue;
    const name = serviceOfSource(String(whole.source));
    if (name !== undefined && !hidden.has(name)) {
      const service = await store.getService(name);
      hidden.set(name, service === undefined || marksSecrets(service));
    }
    const { data: _data, data_base64: _bytes, ...envelope } = whole;
    items.push({ number: seq, stored_at: viewTime(storedAtMs), event: hidden.get(name) ? envelope : whole });
  }
  return items;
}
