import { HEADER_TRACEPARENT } from '@colonnade/contracts';
import { currentTraceparent } from '@colonnade/service-kit/spans';
import { headers, type MsgHdrs } from '@nats-io/transport-node';

/** New headers for a message. Inside a span they carry its trace. */
export function tracedHeaders(): MsgHdrs {
  const head = headers();
  const traceparent = currentTraceparent();
  if (traceparent !== undefined) head.set(HEADER_TRACEPARENT, traceparent);
  return head;
}
