import { HEADER_TRACEPARENT } from '@colonnade/contracts';
import { currentTraceparent } from '@colonnade/service-kit/spans';
import { headers, type MsgHdrs } from '@nats-io/transport-node';

/** Creates message headers that carry the current trace, if there is one. */
export function tracedHeaders(): MsgHdrs {
  const head = headers();
  const traceparent = currentTraceparent();
  if (traceparent !== undefined) head.set(HEADER_TRACEPARENT, traceparent);
  return head;
}
