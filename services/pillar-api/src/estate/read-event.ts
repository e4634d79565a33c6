import { parseMessage } from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';

/** A stored event as a valid CloudEvent, which has no empty subject and only one kind of data. Undefined if it is no event. */
export function readEvent(payload: Uint8Array): ValueObject | undefined {
  try {
    const { subject, data = null, ...event } = parseMessage(payload) as ValueObject;
    if (typeof event.id !== 'string') return undefined;
    return { ...event, ...(subject ? { subject } : {}), ...('data_base64' in event ? {} : { data }) };
  } catch {
    return undefined;
  }
}
