import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** A TCP proxy between two components, used to break their connections. */
export type Link = AsyncDisposable & {
  readonly port: number;
  /** Resets all current and new connections until `heal` is called. */
  cut(): void;
  /** Blocks traffic in both directions without closing connections, until `heal` is called. */
  stall(): void;
  heal(): void;
  /**
   * Drops all further traffic on the current connections, and does not tell either end when the other closes. New
   * connections work, as if they went to another host.
   * @returns the sockets to both ends; each is destroyed once its end gives up
   */
  vanish(): readonly Pair[];
};

/** `near` leads to the client, and `far` to the server. */
type Pair = { near: Socket; far: Socket; hasVanished?: true };

/** @param toPort the real server's port on 127.0.0.1 */
export async function openLink(toPort: number): Promise<Link> {
  const pairs = new Set<Pair>();
  let state: 'open' | 'cut' | 'stalled' = 'open';
  const server = createServer((near) => {
    if (state === 'cut') return void near.on('error', () => {}).resetAndDestroy();
    const pair = { near, far: connect(toPort, '127.0.0.1') };
    pairs.add(pair);
    joinEnds(pair, () => void pairs.delete(pair));
    if (state === 'open') flow(pair);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const carrying = () => [...pairs].filter(({ hasVanished }) => !hasVanished);
  const resetAll = () => {
    for (const { near, far } of pairs) {
      for (const socket of [near, far]) if (!socket.destroyed) socket.resetAndDestroy();
    }
  };
  return {
    port: (server.address() as AddressInfo).port,
    cut() {
      state = 'cut';
      resetAll();
    },
    stall() {
      state = 'stalled';
      for (const pair of carrying()) stop(pair);
    },
    heal() {
      if (state === 'stalled') for (const pair of carrying()) flow(pair);
      state = 'open';
    },
    vanish() {
      const vanished = carrying();
      for (const pair of vanished) {
        pair.hasVanished = true;
        stop(pair);
        pair.near.resume();
        pair.far.resume();
      }
      return vanished;
    },
    async [Symbol.asyncDispose]() {
      state = 'cut';
      resetAll();
      server.close();
      await once(server, 'close');
    },
  };
}

/** Closes each side when the other closes. Socket errors are expected and ignored. */
function joinEnds(pair: Pair, gone: () => void): void {
  const { near, far } = pair;
  for (const [one, other] of [
    [near, far],
    [far, near],
  ] as const) {
    one.setNoDelay(true);
    one.on('error', () => {});
    one.on('close', () => {
      if (!pair.hasVanished) other.destroy();
      if (other.destroyed) gone();
    });
  }
}

function flow({ near, far }: Pair): void {
  near.pipe(far);
  far.pipe(near);
}

function stop({ near, far }: Pair): void {
  near.unpipe(far).pause();
  far.unpipe(near).pause();
}
