import type { PeerInfo, StreamInfo } from '@nats-io/jetstream';
import { millis } from '@nats-io/transport-node';

/** A copy counts as unreachable after this long without a heartbeat. A stream's servers send one every second. */
const HEARTBEAT_TIMEOUT_MS = 3000;
const UNNAMED_SERVER_PREFIX = 'Server name unknown';

/**
 * Lists the unreachable servers that should hold a copy of the stream. A copy that is merely lagging does not count.
 * @param servers the names of all servers, because NATS cannot name one that has been away since the others started
 */
export function findUnreachableReplicas({ cluster }: StreamInfo, servers: readonly string[] = []): string[] {
  const isSilent = ({ current, active }: PeerInfo) =>
    !current && (active === 0 || millis(active) > HEARTBEAT_TIMEOUT_MS);
  // During an election a follower answers, and followers get no heartbeats from each other.
  const isUnreachable = (peer: PeerInfo) => peer.offline || (Boolean(cluster?.leader) && isSilent(peer));
  const peers = cluster?.replicas ?? [];
  const unnamed = peers.filter(({ name }) => name.startsWith(UNNAMED_SERVER_PREFIX));
  const absent = servers.filter(
    (server) => server !== cluster?.leader && !peers.some(({ name }) => name === server),
  );
  const resolvePeerName = (peer: PeerInfo) =>
    (absent.length === unnamed.length && absent[unnamed.indexOf(peer)]) || peer.name;
  return peers.filter(isUnreachable).map(resolvePeerName);
}
