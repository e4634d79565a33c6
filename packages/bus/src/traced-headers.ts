import { currentTrace } from '@colonnade/service-kit/spans';
import { headers, type MsgHdrs } from '@nats-io/transport-node';

/** Creates message headers that carry the current trace, if there is one. */
export function tracedHeaders(): MsgHdrs {
  const head = headers();
  for (const [name, value] of Object.entries(currentTrace() ?? {})) head.set(name, value);
  return head;
}
