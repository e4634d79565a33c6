import { BRIDGE_CONSUMER_GROUP, bridgeRequestKey, LIMITS } from '@colonnade/contracts';
import type { NextRound } from '@colonnade/service-kit/jobs';
import type { Redis } from 'ioredis';
import { removeIdleConsumer } from './functions.ts';
import { MAX_DELIVERIES } from './handle-entry.ts';
import type { InFlightEntries } from './in-flight.ts';
import { type BridgeEntry, parseBridgeEntries } from './messages.ts';
import { fromRedisError, isNoGroupError, isUnknownFunctionError, xclaimBuffers } from './redis.ts';
import type { BridgeSession } from './session.ts';
import type { RequestStreamRegistry } from './streams.ts';

export type RecoveryOptions = {
  commands: Redis;
  consumer: string;
  session: BridgeSession;
  streams: RequestStreamRegistry;
  inFlight: InFlightEntries;
  /** An entry is taken over after being idle for this long. Should be at most a third of the usual ttl. */
  claimIdleMs: number;
  /** A draining merger takes over no more entries. */
  isDraining: () => boolean;
  onClaimed: (entry: BridgeEntry) => void;
};

type PendingEntry = { id: string; owner: string; deliveries: number };

/**
 * An entry's owner is presumed dead after this long without activity, or after twice `claimIdleMs` if that is longer.
 * Until then, it may just be stalled.
 */
const DEAD_AFTER_MS = 2500;

/** Consumers are removed after being idle for this long. A live merger reads every stream twice a second. */
const REMOVE_AFTER_MS = 10 * 60_000;

/** Repairs broken streams, because a single one makes the read of all streams fail. */
export async function repairStreams({ commands, session, streams }: RecoveryOptions): Promise<void> {
  try {
    await streams.repair(commands);
  } catch (error) {
    if (isUnknownFunctionError(error)) session.invalidate();
    else throw fromRedisError(error);
  }
}

/**
 * Takes over entries that another merger abandoned. The next round comes sooner while any entry is pending, because
 * only such an entry can turn out to be abandoned before the usual pause is over.
 */
export async function claimAbandoned(options: RecoveryOptions): Promise<NextRound> {
  const { commands, session, streams, claimIdleMs } = options;
  if (options.isDraining()) return;
  const claimIfPending = async (master: string): Promise<boolean> => {
    const [pendingCount] = await commands.xpending(bridgeRequestKey(master), BRIDGE_CONSUMER_GROUP);
    if (pendingCount === 0) return false;
    await claimIdleEntries(master, options);
    return true;
  };
  const pendingFlags = await Promise.all(streams.masters.map(claimIfPending)).catch(
    createLostGroupHandler(session),
  );
  if (pendingFlags?.includes(true)) return { pauseMs: Math.ceil(claimIdleMs / 3) };
}

/**
 * Renews the claims on this merger's own entries, so that a slow response is not mistaken for a dead merger. JUSTID
 * resets the idle time and does not count as a delivery.
 */
export async function renewClaims({ commands, consumer, session, inFlight }: RecoveryOptions): Promise<void> {
  await Promise.all(
    [...inFlight.groupIdsByMaster()].map(([master, ids]) =>
      commands.call(
        'XCLAIM',
        bridgeRequestKey(master),
        BRIDGE_CONSUMER_GROUP,
        consumer,
        '0',
        ...ids,
        'JUSTID',
      ),
    ),
  ).catch(createLostGroupHandler(session));
}

function createLostGroupHandler(session: BridgeSession): (error: unknown) => undefined {
  return (error) => {
    if (!isNoGroupError(error)) throw fromRedisError(error);
    session.invalidate();
  };
}

async function claimIdleEntries(master: string, options: RecoveryOptions): Promise<void> {
  const { commands, consumer, inFlight, claimIdleMs } = options;
  const capacity = inFlight.countClaimSlots();
  if (capacity === 0) return;
  const key = bridgeRequestKey(master);
  const reply = await commands.call(
    'XPENDING',
    key,
    BRIDGE_CONSUMER_GROUP,
    'IDLE',
    claimIdleMs,
    '-',
    '+',
    capacity,
  );
  const idleEntries = toPendingEntries(reply).filter(({ id }) => !inFlight.has(master, id));
  const canClaim = createOwnerCheck(master, options);
  const claim = async (pending: PendingEntry): Promise<void> => {
    const { id, owner, deliveries } = pending;
    // After two deliveries, the next merger answers `internal`, so claim the entry only if its owner is dead rather
    // than slow.
    if (deliveries >= MAX_DELIVERIES && !(await canClaim(owner))) return;
    // If this merger already owns the entry, the delivery was lost with a connection rather than in a crash, so don't
    // count it.
    const isOwn = owner === consumer;
    const retryCount = isOwn ? ['RETRYCOUNT', deliveries] : [];
    // XCLAIM checks the idle time again, so only one of several competing mergers gets the entry.
    const raw = await xclaimBuffers(
      commands,
      key,
      BRIDGE_CONSUMER_GROUP,
      consumer,
      claimIdleMs,
      id,
      ...retryCount,
    );
    for (const entry of parseBridgeEntries(master, raw, isOwn ? deliveries : deliveries + 1)) {
      options.onClaimed(entry);
      inFlight.add(entry);
    }
  };
  // Claim in small batches, as in the read loop, so that huge entries cannot exhaust memory.
  for (let offset = 0; offset < idleEntries.length; offset += LIMITS.bridgeReadEntries) {
    await Promise.all(idleEntries.slice(offset, offset + LIMITS.bridgeReadEntries).map(claim));
  }
}

function toPendingEntries(reply: unknown): readonly PendingEntry[] {
  return (reply as [id: string, consumer: string, idleMs: number, deliveries: number][]).map(
    ([id, owner, , deliveries]) => ({ id, owner, deliveries }),
  );
}

/**
 * Returns a function that checks whether an entry that was delivered twice may be claimed. That is allowed if this
 * merger owns the entry, or if the owner is dead, possibly because the entry crashed it. The check waits a long time,
 * because a stalled merger on a busy host can briefly look dead. It reads the consumers at most once.
 */
function createOwnerCheck(master: string, options: RecoveryOptions) {
  const { commands, consumer, claimIdleMs } = options;
  let idleTimes: Promise<ReadonlyMap<string, number>> | undefined;
  return async (owner: string): Promise<boolean> => {
    if (owner === consumer) return true;
    idleTimes ??= readIdleTimes(commands, master);
    const idleMs = (await idleTimes).get(owner) ?? Number.POSITIVE_INFINITY;
    return idleMs >= Math.max(DEAD_AFTER_MS, 2 * claimIdleMs);
  };
}

/**
 * Removes dead mergers from the consumer groups once they have nothing pending. Failures are retried in the next round.
 */
export async function removeDeadConsumers(
  { commands, streams, consumer }: Pick<RecoveryOptions, 'commands' | 'streams' | 'consumer'>,
  deadAfterMs = REMOVE_AFTER_MS,
): Promise<void> {
  await Promise.allSettled(
    streams.masters.map(async (master) => {
      const names = [...(await readIdleTimes(commands, master)).keys()];
      const otherConsumers = names.filter((name) => name !== consumer);
      await Promise.all(
        otherConsumers.map((name) => removeIdleConsumer(commands, master, name, deadAfterMs)),
      );
    }),
  );
}

async function readIdleTimes(commands: Redis, master: string): Promise<ReadonlyMap<string, number>> {
  const rows = (await commands.xinfo(
    'CONSUMERS',
    bridgeRequestKey(master),
    BRIDGE_CONSUMER_GROUP,
  )) as unknown[][];
  return new Map(
    rows.map((fields) => [
      String(fields[fields.indexOf('name') + 1]),
      Number(fields[fields.indexOf('idle') + 1]),
    ]),
  );
}
