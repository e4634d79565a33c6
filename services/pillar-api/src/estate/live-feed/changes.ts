import type { Readable } from 'node:stream';
import { ColonnadeError, LIMITS, toColonnadeError } from '@colonnade/contracts';
import type { Clock, EstateStore } from '@colonnade/estate-store';
import type { Principal } from '../../auth/authenticate.ts';
import { selectOn } from '../../auth/rights.ts';
import { type Change, createFeed, type Feed, readChange, subjectOfKey } from './feed.ts';
import { createEventStream, type EventStream, writeEventId } from './stream.ts';

/** Streams of changes to the estate. They carry only keys, so clients fetch the new content from the other routes. */
export type Changes = Disposable & {
  /**
   * Streams until the client disconnects.
   * @throws ColonnadeError `overloaded` | `rate_limited` (too many streams)
   */
  open(principal: Principal, since: Clock | undefined): Promise<Readable>;
  /** Returns the changes so far without keeping a stream open. */
  once(principal: Principal, since: Clock | undefined): Promise<string>;
  /**
   * Sends new changes from the store to the clients.
   * @throws ColonnadeError `unavailable`
   */
  poll(): Promise<void>;
  /** Rechecks each client's token and sends a heartbeat. */
  beat(): void;
};

type Reader = {
  principal: Principal;
  stream: EventStream;
  heard: Change[] | undefined;
  told: number;
  telling: Promise<void>;
};

export function createChanges(store: Pick<EstateStore, 'snapshot'>): Changes {
  const feed: Feed = createFeed(store);
  const readers = new Set<Reader>();

  const renew = async (reader: Reader) => {
    try {
      reader.principal = await reader.principal.renew();
      reader.stream.beat();
    } catch (thrown) {
      // End the stream if the token cannot be verified.
      reader.stream.end(toColonnadeError(thrown).code);
    }
  };
  const tell = (reader: Reader, change: Change) => {
    if (change.changed !== 'all' && change.clock.tick <= reader.told) return;
    reader.told = change.clock.tick;
    // Chain the sends to keep them in order, because the filter may query the store.
    reader.telling = reader.telling.then(async () => {
      const event = await eventOf(reader.principal, change);
      if (event !== undefined) reader.stream.send(event);
    });
    reader.telling = reader.telling.catch((thrown) => reader.stream.end(toColonnadeError(thrown).code));
  };
  return {
    async open(principal, since) {
      checkRoom(readers, principal);
      const stream = createEventStream(LIMITS.changeBacklogBytes);
      const reader: Reader = { principal, stream, heard: [], told: -1, telling: Promise.resolve() };
      readers.add(reader);
      stream.body.once('close', () => readers.delete(reader));
      // Start listening first and buffer new changes until the earlier ones are sent, so that none is missed.
      try {
        const leave = await feed.listen((change) => {
          if (reader.heard === undefined) tell(reader, change);
          else reader.heard.push(change);
        });
        stream.body.once('close', leave);
        const first = await readChange(store, since);
        stream.send({ name: 'ready', id: writeEventId(since ?? first.clock), data: {} });
        reader.told = since?.tick ?? first.clock.tick;
        tell(reader, first);
        const { heard = [] } = reader;
        reader.heard = undefined;
        for (const change of heard) tell(reader, change);
        return stream.body;
      } catch (thrown) {
        readers.delete(reader);
        stream.body.destroy();
        throw thrown;
      }
    },
    async once(principal, since) {
      const stream = createEventStream(LIMITS.changeBacklogBytes);
      const first = await readChange(store, since);
      stream.send({ name: 'ready', id: writeEventId(since ?? first.clock), data: {} });
      const event = await eventOf(principal, first);
      if (event !== undefined && (first.changed === 'all' || first.changed.length > 0)) stream.send(event);
      return String(stream.body.read() ?? '');
    },
    poll: feed.poll,
    beat() {
      // One slow check must not delay the others.
      for (const reader of readers) void renew(reader);
    },
    [Symbol.dispose]() {
      for (const { stream } of readers) stream.end('unavailable');
    },
  };
}

function checkRoom(readers: ReadonlySet<Reader>, { rateKey }: Principal): void {
  if (readers.size >= LIMITS.changeStreams) {
    throw new ColonnadeError('overloaded', `this process already has ${LIMITS.changeStreams} open streams`);
  }
  const own = [...readers].filter(({ principal }) => principal.rateKey === rateKey).length;
  if (own < LIMITS.changeStreamsPerCaller) return;
  throw new ColonnadeError('rate_limited', `you already have ${own} open change streams`);
}

/** Returns the part of a change that this client may see, if any. */
async function eventOf(principal: Principal, { clock, changed }: Change) {
  const id = writeEventId(clock);
  if (changed === 'all') return { name: 'reset', id, data: { clock: clock.tick } };
  const isVisible = await selectOn(principal, 'estate:read');
  const isWhole = principal.access.whole.has('estate:read');
  const seen = changed.filter((key) => {
    const subject = subjectOfKey(key);
    if (subject === 'estate') return isWhole;
    return subject === 'tree' || isVisible(subject);
  });
  return seen.length === 0 ? undefined : { name: 'changed', id, data: { clock: clock.tick, changed: seen } };
}
