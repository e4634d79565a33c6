import { getCurrentTrace } from '@colonnade/service-kit/spans';
import { headers, type MsgHdrs } from '@nats-io/transport-node';

/** Creates message headers that carry the current trace, if there is one. */
export function createTracedHeaders(): MsgHdrs {
  const messageHeaders = headers();
  for (const [name, value] of Object.entries(getCurrentTrace() ?? {})) messageHeaders.set(name, value);
  return messageHeaders;
}
