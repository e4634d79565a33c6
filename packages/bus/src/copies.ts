import type { PeerInfo, StreamInfo } from '@nats-io/jetstream';
import { millis } from '@nats-io/transport-node';

/** A stream's servers exchange heartbeats every second. */
const SILENT_MS = 3000;

/**
 * Lists the unreachable servers that should hold a copy of the stream. A copy that is merely lagging does not count.
 */
export function findUnreachable({ cluster }: StreamInfo): string[] {
  const isUnreachable = ({ offline, current, active }: PeerInfo) =>
    offline || (!current && (active === 0 || millis(active) > SILENT_MS));
  return (cluster?.replicas ?? []).filter(isUnreachable).map(({ name }) => name);
}
