import type { Readable } from 'node:stream';
import { ColonnadeError, LIMITS, toColonnadeError } from '@colonnade/contracts';
import type { Clock, EstateStore } from '@colonnade/estate-store';
import type { Principal } from '../../auth/authenticate.ts';
import { selectOn } from '../../auth/rights.ts';
import { type Change, createFeed, type Feed, readChange, subjectOfKey } from './feed.ts';
import { createEventStream, type EventStream, writeEventId } from './stream.ts';

/** Streams of the estate's changes. They carry only keys, and a reader gets the new content from the other routes. */
export type Changes = Disposable & {
  /** Goes on until the reader leaves. @throws ColonnadeError `overloaded` | `rate_limited` (too many streams) */
  open(principal: Principal, since: Clock | undefined): Promise<Readable>;
  /** What there is now, and the end. */
  once(principal: Principal, since: Clock | undefined): Promise<string>;
  /** Sends the readers what is new in the store. @throws ColonnadeError `unavailable` */
  poll(): Promise<void>;
  /** Checks the token of each reader again, and sends it a sign of life. */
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
      // A reader whose token cannot be checked hears nothing more.
      reader.stream.end(toColonnadeError(thrown).code);
    }
  };
  const tell = (reader: Reader, change: Change) => {
    if (change.changed !== 'all' && change.clock.tick <= reader.told) return;
    reader.told = change.clock.tick;
    // One after the other: the filter may have to ask the store.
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
      // The reader listens from now on, and gets those changes after the earlier ones, so that it misses none.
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
    throw new ColonnadeError('overloaded', `this process has ${LIMITS.changeStreams} open streams already`);
  }
  const own = [...readers].filter(({ principal }) => principal.rateKey === rateKey).length;
  if (own < LIMITS.changeStreamsPerCaller) return;
  throw new ColonnadeError('rate_limited', `you have ${own} open streams of changes already`);
}

/** The part of a change that this reader may see; undefined if there is none. */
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
