// The exchange pings all clients at the same rate, which is kept slow for the sake of outside services. Until it drops
// a dead pillar-api, it keeps routing logins and publications to that instance. The instances therefore monitor each
// other.
import type { NatsConnection } from '@nats-io/transport-node';
import type { BusLogger } from '../logger.ts';
import { PING_SETTINGS } from '../ping-settings.ts';
import type { FitnessStatus } from '../subscribe-while-healthy.ts';
import { kickConnection } from './clients.ts';

/** This subject exists only in pillar-api's own account. */
const SUBJECT = 'colonnade.heartbeat.v1';
export const HEARTBEAT_MS = 1000;
/** The number of heartbeats that a peer may miss, which matches the ping timeout on the bus. */
const MAX_MISSED = (PING_SETTINGS.everyMs * PING_SETTINGS.unanswered) / HEARTBEAT_MS;
/** The number of heartbeats for which an instance may lack the bus. A restart of NATS should not move any work. */
const MAX_WITHOUT_BUS = 3;

/** Lists one instance's connections. A server never reuses a client id, and gets a new id when it restarts. */
type Heartbeat = { from: string; connections: { server: string; cid: number }[]; delivers?: boolean };
type Connections = Record<'connection' | 'auth' | 'system', NatsConnection>;

type Peers = {
  /**
   * Announces this instance's connections, and asks the exchange to close any that another instance has stopped
   * announcing. If that instance was merely slow, it reconnects.
   */
  heartbeat(status?: { hasBus: boolean }): void;
  /**
   * An instance that has lost the bus stands down while another one delivers. If none does, it keeps its slots, because
   * it can still post the events that are in the inboxes.
   */
  busFitness: FitnessStatus;
  hasOtherDeliverers(): boolean;
  /**
   * Counts this instance among those that deliver events, until the result is disposed of. Slots are numbered from zero
   * and dealt out evenly. Instances can briefly disagree about them, so a slot does not replace a lease.
   */
  joinDeliverers(): Disposable & { ownsSlot(slot: number): boolean };
};

export function watchPeers({ connection, auth, system }: Connections, logger: BusLogger): Peers {
  const self = crypto.randomUUID();
  const peers = new Map<string, { server: string; cid: number; missed: number }>();
  /** The other instances that deliver events, with the number of heartbeats that each has missed. */
  const deliverers = new Map<string, number>();
  let isDelivering = false;
  let hasReceivedOwnHeartbeat = false;
  let beatsWithoutBus = 0;
  let isStandingDown = false;
  let change = new AbortController();
  const isCutOff = (): boolean => beatsWithoutBus > MAX_WITHOUT_BUS;
  connection.subscribe(SUBJECT, {
    callback(error, message) {
      if (error !== null) return;
      const { from, connections, delivers } = message.json<Heartbeat>();
      if (delivers && from !== self) deliverers.set(from, 0);
      else deliverers.delete(from);
      if (from === self) hasReceivedOwnHeartbeat = true;
      else for (const peer of connections) peers.set(`${peer.server} ${peer.cid}`, { ...peer, missed: 0 });
    },
  });
  const dropSilentPeers = (): void => {
    for (const [from, missed] of deliverers) {
      if (missed < MAX_MISSED) deliverers.set(from, missed + 1);
      else deliverers.delete(from);
    }
    for (const [key, peer] of peers) {
      peer.missed += 1;
      if (peer.missed <= MAX_MISSED + 1) continue;
      peers.delete(key);
      // This fails if the connection or its server is already gone. The server's pings remain as a fallback.
      kickConnection(system, peer.server, peer.cid).then(
        (wasOpen) =>
          wasOpen && logger.warn({ cid: peer.cid }, 'disconnected a silent pillar-api from the exchange'),
        () => {},
      );
    }
  };
  const updateBusFitness = (hasBus: boolean): void => {
    beatsWithoutBus = hasBus ? 0 : beatsWithoutBus + 1;
    if (isStandingDown === (isCutOff() && deliverers.size > 0)) return;
    isStandingDown = !isStandingDown;
    if (isStandingDown) logger.warn({}, 'leaving the events to other processes, because NATS is unreachable');
    const previousChange = change;
    change = new AbortController();
    previousChange.abort();
  };
  const announce = (): void => {
    if (connection.isClosed()) return;
    const delivers = isDelivering && !isCutOff();
    const connections = [connection, auth].flatMap(({ info }) =>
      info === undefined ? [] : [{ server: info.server_id, cid: info.client_id }],
    );
    connection.publish(SUBJECT, JSON.stringify({ from: self, connections, delivers } satisfies Heartbeat));
  };
  return {
    busFitness: { isStandingDown: () => isStandingDown, nextChange: () => change.signal },
    hasOtherDeliverers: () => deliverers.size > 0,
    heartbeat({ hasBus } = { hasBus: true }) {
      // Drop silent peers only while this instance receives its own heartbeats. Otherwise it may be the one that is cut
      // off.
      if (hasReceivedOwnHeartbeat) dropSilentPeers();
      hasReceivedOwnHeartbeat = false;
      updateBusFitness(hasBus);
      announce();
    },
    joinDeliverers() {
      isDelivering = true;
      announce();
      return {
        ownsSlot: (slot) =>
          !isStandingDown && [self, ...deliverers.keys()].sort()[slot % (deliverers.size + 1)] === self,
        [Symbol.dispose]() {
          isDelivering = false;
          announce();
        },
      };
    },
  };
}
