import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** A member's own port, or `client` for every program that is not a member. */
type Party = number | 'client';

export type MemberNetwork = AsyncDisposable & {
  /** Opens a proxy in front of a member, and returns its address. */
  advertise(port: number): Promise<string>;
  /** Resets the current and future connections between one party and the others, until `heal` is called. */
  cut(party: Party, others: readonly Party[]): void;
  heal(): void;
};

/**
 * Proxies that can separate particular members. The members need `enableTestCommands`, which makes them name their own
 * port in each handshake.
 */
export function createMemberNetwork(): MemberNetwork {
  const resources = new AsyncDisposableStack();
  const routeBySocket = new Map<Socket, string>();
  const cutRoutes = new Set<string>();
  const formatRoute = (...ends: Party[]) => ends.map(String).sort().join();
  const forward = (socket: Socket, port: number, handshake: Buffer) => {
    const caller = /hostInfo\0.{4}[^\0]*:(\d+)\0/su.exec(handshake.toString('latin1'))?.[1];
    const route = formatRoute(caller === undefined ? 'client' : Number(caller), port);
    if (cutRoutes.has(route)) return void socket.destroy();
    routeBySocket.set(socket, route);
    const upstream = connect({ port, host: '127.0.0.1', noDelay: true });
    upstream.on('error', () => {}).on('close', () => socket.destroy());
    socket.on('close', () => upstream.destroy());
    upstream.write(handshake);
    socket.pipe(upstream).pipe(socket);
  };
  return {
    async advertise(port) {
      const server = createServer({ noDelay: true }, (socket) => {
        routeBySocket.set(socket, '');
        socket.on('error', () => {}).on('close', () => routeBySocket.delete(socket));
        socket.once('data', (handshake: Buffer) => forward(socket, port, handshake));
      });
      resources.use(server.listen(0, '127.0.0.1'));
      await once(server, 'listening');
      return `127.0.0.1:${(server.address() as AddressInfo).port}`;
    },
    cut(party, others) {
      for (const other of others) cutRoutes.add(formatRoute(party, other));
      for (const [socket, route] of routeBySocket) if (cutRoutes.has(route)) socket.destroy();
    },
    heal: () => cutRoutes.clear(),
    async [Symbol.asyncDispose]() {
      for (const socket of routeBySocket.keys()) socket.destroy();
      await resources.disposeAsync();
    },
  };
}
