// The exchange pings all clients at the same rate, which is kept slow for the sake of outside services. Until it drops
// a dead pillar-api, it keeps routing logins and publications to that instance. The instances therefore monitor each
// other.
import type { NatsConnection } from '@nats-io/transport-node';
import type { BusLogger } from '../logger.ts';
import { PINGS } from '../pings.ts';
import { kick } from './clients.ts';

/**
 * This subject exists only in pillar-api's own account. Earlier releases send no heartbeats, so their instances are
 * never disconnected.
 */
const SUBJECT = 'colonnade.heartbeat.v1';
export const HEARTBEAT_MS = 1000;
/** The number of heartbeats that a peer may miss, which matches the ping timeout on the bus. */
const MAX_MISSED = (PINGS.everyMs * PINGS.unanswered) / HEARTBEAT_MS;

/** Lists one instance's connections. A server never reuses a client id, and gets a new id when it restarts. */
type Heartbeat = { from: string; connections: { server: string; cid: number }[] };
type Connections = Record<'connection' | 'auth' | 'system', NatsConnection>;

/**
 * Returns a function to call every `HEARTBEAT_MS`. The function announces this instance's connections, and asks the
 * exchange to close any that another instance has stopped announcing. If that instance was merely slow, it reconnects.
 */
export function watchPeers({ connection, auth, system }: Connections, logger: BusLogger): () => void {
  const self = crypto.randomUUID();
  const peers = new Map<string, { server: string; cid: number; missed: number }>();
  let heardSelf = false;
  connection.subscribe(SUBJECT, {
    callback(error, message) {
      if (error !== null) return;
      const { from, connections } = message.json<Heartbeat>();
      if (from === self) heardSelf = true;
      else for (const one of connections) peers.set(`${one.server} ${one.cid}`, { ...one, missed: 0 });
    },
  });
  const dropSilent = (): void => {
    for (const [key, peer] of peers) {
      peer.missed += 1;
      if (peer.missed <= MAX_MISSED + 1) continue;
      peers.delete(key);
      // This fails if the connection or its server is already gone. The server's pings remain as a fallback.
      kick(system, peer.server, peer.cid).then(
        (wasOpen) =>
          wasOpen && logger.warn({ cid: peer.cid }, 'disconnected a silent pillar-api from the exchange'),
        () => {},
      );
    }
  };
  return () => {
    // Drop silent peers only while this instance receives its own heartbeats. Otherwise it may be the one that is cut
    // off.
    if (heardSelf) dropSilent();
    heardSelf = false;
    const connections = [connection, auth].flatMap(({ info }) =>
      info === undefined ? [] : [{ server: info.server_id, cid: info.client_id }],
    );
    connection.publish(SUBJECT, JSON.stringify({ from: self, connections } satisfies Heartbeat));
  };
}
