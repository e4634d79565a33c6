import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** A TCP proxy between two components, used to break their connections. */
export type ProxyLink = AsyncDisposable & {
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
  vanish(): readonly SocketPair[];
};

type SocketPair = { clientSocket: Socket; serverSocket: Socket; hasVanished?: true };

/** @param targetPort the real server's port on 127.0.0.1 */
export async function openProxyLink(targetPort: number): Promise<ProxyLink> {
  const pairs = new Set<SocketPair>();
  let state: 'open' | 'cut' | 'stalled' = 'open';
  const server = createServer((clientSocket) => {
    if (state === 'cut') return void clientSocket.on('error', () => {}).resetAndDestroy();
    const pair = { clientSocket, serverSocket: connect(targetPort, '127.0.0.1') };
    pairs.add(pair);
    propagateClose(pair, () => void pairs.delete(pair));
    if (state === 'open') startForwarding(pair);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const listActivePairs = () => [...pairs].filter(({ hasVanished }) => !hasVanished);
  const resetAll = () => {
    for (const { clientSocket, serverSocket } of pairs) {
      for (const socket of [clientSocket, serverSocket]) if (!socket.destroyed) socket.resetAndDestroy();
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
      for (const pair of listActivePairs()) stopForwarding(pair);
    },
    heal() {
      if (state === 'stalled') for (const pair of listActivePairs()) startForwarding(pair);
      state = 'open';
    },
    vanish() {
      const vanished = listActivePairs();
      for (const pair of vanished) {
        pair.hasVanished = true;
        stopForwarding(pair);
        pair.clientSocket.resume();
        pair.serverSocket.resume();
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
function propagateClose(pair: SocketPair, onClosed: () => void): void {
  const { clientSocket, serverSocket } = pair;
  for (const [socket, peer] of [
    [clientSocket, serverSocket],
    [serverSocket, clientSocket],
  ] as const) {
    socket.setNoDelay(true);
    socket.on('error', () => {});
    socket.on('close', () => {
      if (!pair.hasVanished) peer.destroy();
      if (peer.destroyed) onClosed();
    });
  }
}

function startForwarding({ clientSocket, serverSocket }: SocketPair): void {
  clientSocket.pipe(serverSocket);
  serverSocket.pipe(clientSocket);
}

function stopForwarding({ clientSocket, serverSocket }: SocketPair): void {
  clientSocket.unpipe(serverSocket).pause();
  serverSocket.unpipe(clientSocket).pause();
}
