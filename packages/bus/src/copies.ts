import type { PeerInfo, StreamInfo } from '@nats-io/jetstream';
import { millis } from '@nats-io/transport-node';

/** The servers of a stream hear from each other every second. */
const SILENT_MS = 3000;

/** The servers that should have a copy of a stream, and are unreachable. A copy that only lags is not among them. */
export function findUnreachable({ cluster }: StreamInfo): string[] {
  const isUnreachable = ({ offline, current, active }: PeerInfo) =>
    offline || (!current && (active === 0 || millis(active) > SILENT_MS));
  return (cluster?.replicas ?? []).filter(isUnreachable).map(({ name }) => name);
}
