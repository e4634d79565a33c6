import type { Readable } from 'node:stream';
import { ColonnadeError, LIMITS, toColonnadeError } from '@colonnade/contracts';
import type { Clock, EstateStore } from '@colonnade/estate-store';
import type { Principal } from '../../auth/authenticate.ts';
import { createPermissionFilter } from '../../auth/rights.ts';
import { locateTask } from '../../auth/task-places.ts';
import {
  type ChangeFeed,
  createChangeFeed,
  type FeedUpdate,
  getChangeKeySubject,
  readFeedUpdate,
} from './feed.ts';
import { createEventStream, type EventStream, formatEventId } from './stream.ts';

/** Streams of changes to the estate. They carry only keys, so clients fetch the new content from the other routes. */
export type ChangeStreams = Disposable & {
  /**
   * Streams until the client disconnects.
   * @param wantsClock also reports writes that have no key for this client, such as proposals. That tells it only the
   * clock, which every `ready` event does too
   * @throws ColonnadeError `overloaded` | `rate_limited` (too many streams)
   */
  open(principal: Principal, since: Clock | undefined, wantsClock?: boolean): Promise<Readable>;
  /** Returns the changes so far without keeping a stream open. */
  readOnce(principal: Principal, since: Clock | undefined): Promise<string>;
  /**
   * Sends new changes from the store to the clients.
   * @throws ColonnadeError `unavailable`
   */
  poll(): Promise<void>;
  listen: ChangeFeed['listen'];
  /** Rechecks each client's token and sends a heartbeat. */
  sendHeartbeats(): void;
};

type Client = {
  principal: Principal;
  stream: EventStream;
  wantsClock: boolean;
  buffered: FeedUpdate[] | undefined;
  lastSentTick: number;
  sendQueue: Promise<void>;
};

export function createChangeStreams(store: Pick<EstateStore, 'snapshot'>): ChangeStreams {
  const feed: ChangeFeed = createChangeFeed(store);
  const clients = new Set<Client>();

  const renew = async (client: Client) => {
    try {
      client.principal = await client.principal.renew();
      client.stream.sendHeartbeat();
    } catch (error) {
      // End the stream if the token cannot be verified.
      client.stream.end(toColonnadeError(error).code);
    }
  };
  const sendChange = (client: Client, change: FeedUpdate) => {
    if (change.changed !== 'all' && change.clock.tick <= client.lastSentTick) return;
    client.lastSentTick = change.clock.tick;
    // Chain the sends to keep them in order, because the filter may query the store.
    client.sendQueue = client.sendQueue.then(async () => {
      const event = await toVisibleEvent(client.principal, change);
      if (event !== undefined) client.stream.send(event);
      else if (client.wantsClock)
        client.stream.send({
          name: 'clock',
          id: formatEventId(change.clock),
          data: { clock: change.clock.tick },
        });
    });
    client.sendQueue = client.sendQueue.catch((error) => client.stream.end(toColonnadeError(error).code));
  };
  return {
    async open(principal, since, wantsClock = false) {
      assertStreamLimits(clients, principal);
      const stream = createEventStream(LIMITS.changeBacklogBytes);
      const client: Client = {
        principal,
        stream,
        wantsClock,
        buffered: [],
        lastSentTick: -1,
        sendQueue: Promise.resolve(),
      };
      clients.add(client);
      stream.body.once('close', () => clients.delete(client));
      // Start listening first and buffer new changes until the earlier ones are sent, so that none is missed.
      try {
        const unsubscribe = await feed.listen((change) => {
          if (client.buffered === undefined) sendChange(client, change);
          else client.buffered.push(change);
        });
        stream.body.once('close', unsubscribe);
        const initialChange = await readFeedUpdate(store, since);
        stream.send({ name: 'ready', id: formatEventId(since ?? initialChange.clock), data: {} });
        client.lastSentTick = since?.tick ?? initialChange.clock.tick;
        sendChange(client, initialChange);
        const { buffered = [] } = client;
        client.buffered = undefined;
        for (const change of buffered) sendChange(client, change);
        return stream.body;
      } catch (error) {
        clients.delete(client);
        stream.body.destroy();
        throw error;
      }
    },
    async readOnce(principal, since) {
      const stream = createEventStream(LIMITS.changeBacklogBytes);
      const initialChange = await readFeedUpdate(store, since);
      stream.send({ name: 'ready', id: formatEventId(since ?? initialChange.clock), data: {} });
      const event = await toVisibleEvent(principal, initialChange);
      if (event !== undefined && (initialChange.changed === 'all' || initialChange.changed.length > 0))
        stream.send(event);
      return stream.drain();
    },
    poll: feed.poll,
    listen: feed.listen,
    sendHeartbeats() {
      // One slow check must not delay the others.
      for (const client of clients) void renew(client);
    },
    [Symbol.dispose]() {
      for (const { stream } of clients) stream.end('unavailable');
    },
  };
}

function assertStreamLimits(clients: ReadonlySet<Client>, { rateKey }: Principal): void {
  if (clients.size >= LIMITS.changeStreams) {
    throw new ColonnadeError('overloaded', `this process already has ${LIMITS.changeStreams} open streams`);
  }
  const callerStreams = [...clients].filter(({ principal }) => principal.rateKey === rateKey).length;
  if (callerStreams < LIMITS.changeStreamsPerCaller) return;
  throw new ColonnadeError('rate_limited', `you already have ${callerStreams} open change streams`);
}

/** Returns the part of a change that this client may see, if any. */
async function toVisibleEvent(principal: Principal, { clock, changed }: FeedUpdate) {
  const id = formatEventId(clock);
  if (changed === 'all') return { name: 'reset', id, data: { clock: clock.tick } };
  const isVisible = await createPermissionFilter(principal, 'estate:read');
  const canReadAll = principal.access.estateWide.has('estate:read');
  const visibleKeys: string[] = [];
  for (const key of changed) {
    const subject = getChangeKeySubject(key);
    if (
      canReadAll ||
      subject === 'tree' ||
      (subject !== 'estate' && isVisible(await locateTask(principal, subject)))
    )
      visibleKeys.push(key);
  }
  return visibleKeys.length === 0
    ? undefined
    : { name: 'changed', id, data: { clock: clock.tick, changed: visibleKeys } };
}
