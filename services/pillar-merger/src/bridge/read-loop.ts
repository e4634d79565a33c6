import { setTimeout as delay, setImmediate as nextTurn } from 'node:timers/promises';
import { BRIDGE_CONSUMER_GROUP, bridgeRequestKey, LIMITS } from '@colonnade/contracts';
import { withTimeout } from '@colonnade/service-kit';
import type { Redis } from 'ioredis';
import type { ByteBudget } from '../byte-budget.ts';
import type { InFlightEntries } from './in-flight.ts';
import { type BridgeEntry, parseBridgeEntries } from './messages.ts';
import { fromRedisError, isNoGroupError } from './redis.ts';
import type { BridgeSession } from './session.ts';
import type { RequestStreamRegistry } from './streams.ts';

type ReadLoopOptions = {
  reader: Redis;
  consumer: string;
  session: BridgeSession;
  streams: RequestStreamRegistry;
  inFlight: InFlightEntries;
  budget: Pick<ByteBudget, 'waitForEmptyQueue'>;
  isStandingDown(): boolean;
  /** Called for every entry before it is handled. */
  onEntry: (entry: BridgeEntry) => void;
  onError: (error: Error) => void;
};

/** The timeout of a blocking read. It is also the longest that a new master's stream waits to be included. */
const BLOCK_MS = 500;
/** A read that takes longer than this is assumed to be stuck on a dead connection. */
const STUCK_MS = BLOCK_MS + 2000;
const PAUSE_MS = 100;
/** The polling interval for the other masters' streams while one master has used up its share. */
const SATURATED_POLL_MS = 20;
/**
 * With more streams than this, the loop makes fewer, larger reads. Each read makes Redis check every stream, and causes
 * another round trip to crypto-kms.
 */
const MANY_STREAMS = 16;
/** With many streams, the loop pauses for `GATHER_MS` between reads while it holds more than `BUSY_ENTRIES` entries. */
const BUSY_ENTRIES = 32;
const GATHER_MS = 3;

/**
 * Reads all masters' streams in one blocking call whenever a slot is free. Disposing waits for the current read, so
 * that no delivered entry is lost.
 */
export function startReadLoop(options: ReadLoopOptions): AsyncDisposable {
  const { inFlight, budget, streams } = options;
  let stopping = false;
  const loop = async (): Promise<void> => {
    while (!stopping) {
      // Requests that stay in Redis take no memory here, and another merger may have room for them.
      await budget.waitForEmptyQueue();
      await inFlight.waitForFreeSlot();
      if (stopping) return;
      const entries = await readSafely(options);
      for (const entry of entries) {
        options.onEntry(entry);
        inFlight.add(entry);
      }
      if (entries.length === 0) continue;
      // Give these merges two turns of the event loop to read the store and call crypto-kms. The next read then
      // overlaps with their wait.
      await nextTurn();
      await nextTurn();
      if (streams.masters.length > MANY_STREAMS && inFlight.size > BUSY_ENTRIES) await delay(GATHER_MS);
    }
  };
  const running = loop();
  return {
    async [Symbol.asyncDispose]() {
      stopping = true;
      await running;
    },
  };
}

async function readSafely(options: ReadLoopOptions): Promise<readonly BridgeEntry[]> {
  const { reader, session, streams } = options;
  try {
    const canRead = session.failure === undefined && reader.status === 'ready' && streams.masters.length > 0;
    if (canRead && !options.isStandingDown()) return await readFair(options);
    await delay(PAUSE_MS);
  } catch (error) {
    if (isNoGroupError(error)) session.invalidate();
    else options.onError(fromRedisError(error));
    await delay(PAUSE_MS);
  }
  return [];
}

/**
 * Reads the streams of the masters that are below their share of the slots. If any master is at its share, the read
 * doesn't block, so that its stream can be read again as soon as one of its requests finishes.
 */
async function readFair(options: ReadLoopOptions): Promise<readonly BridgeEntry[]> {
  const { streams, inFlight } = options;
  const eligibleMasters = streams.masters.filter((master) =>
    inFlight.hasCapacity(master, streams.masters.length),
  );
  if (eligibleMasters.length === streams.masters.length) return readOnce(options, eligibleMasters, true);
  const entries = eligibleMasters.length === 0 ? [] : await readOnce(options, eligibleMasters, false);
  if (entries.length === 0) await Promise.race([inFlight.waitForNextFinish(), delay(SATURATED_POLL_MS)]);
  return entries;
}

async function readOnce(
  { reader, consumer, inFlight }: ReadLoopOptions,
  masters: readonly string[],
  canBlock: boolean,
): Promise<readonly BridgeEntry[]> {
  // COUNT applies to each stream, so every master gets an equal share of at least one entry. The share is small enough
  // that huge entries, written without the bridge's function, cannot exhaust memory. With many streams, most are empty
  // at any moment, so the share is based on all slots rather than the free ones. Any surplus waits in `inFlight`.
  const slots = inFlight.countFreeSlots() + (masters.length > MANY_STREAMS ? inFlight.size : 0);
  const share = Math.min(Math.floor(slots / masters.length), inFlight.countFreeSlots());
  const count = Math.min(Math.max(1, share), LIMITS.bridgeReadEntries);
  const reply = await withTimeout(
    reader.callBuffer(
      'XREADGROUP',
      'GROUP',
      BRIDGE_CONSUMER_GROUP,
      consumer,
      'COUNT',
      String(count),
      ...(canBlock ? ['BLOCK', String(BLOCK_MS)] : []),
      'STREAMS',
      ...masters.map(bridgeRequestKey),
      ...masters.map(() => '>'),
    ),
    STUCK_MS,
    () => {
      reader.disconnect(true);
      return new Error('a read timed out');
    },
  );
  const masterByStream = new Map(masters.map((master) => [bridgeRequestKey(master), master]));
  return ((reply ?? []) as [Buffer, unknown][]).flatMap(([key, raw]) => {
    const master = masterByStream.get(key.toString('latin1'));
    return master === undefined ? [] : parseBridgeEntries(master, raw, 1);
  });
}
