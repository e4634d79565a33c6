import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

type Address = { host: string; port: number };
export type TcpBalancer = AsyncDisposable & { port: number };

/** Starts a local TCP load balancer that forwards each connection to the next server that accepts it. */
export async function startTcpBalancer(
  targets: readonly Address[],
  listen: Address = { host: '127.0.0.1', port: 0 },
): Promise<TcpBalancer> {
  const openSockets = new Set<Socket>();
  let nextIndex = 0;
  const trackSocket = (socket: Socket) => {
    openSockets.add(socket);
    socket.on('error', () => {});
    socket.on('close', () => openSockets.delete(socket));
  };
  const forward = (client: Socket, attemptsLeft: number) => {
    if (attemptsLeft === 0) return void client.destroy();
    nextIndex += 1;
    const { host, port } = targets[nextIndex % targets.length] as Address;
    const upstream = connect({ host, port, timeout: 3000 });
    trackSocket(upstream);
    upstream.once('connect', () => {
      upstream.setTimeout(0);
      client.pipe(upstream).pipe(client);
      upstream.on('close', () => client.destroy());
      client.on('close', () => upstream.destroy());
    });
    upstream.once('timeout', () => upstream.destroy(new Error('too slow')));
    upstream.once('error', () => {
      if (upstream.bytesRead === 0 && upstream.bytesWritten === 0) forward(client, attemptsLeft - 1);
    });
  };
  const server = createServer({ pauseOnConnect: false }, (client) => {
    trackSocket(client);
    client.pause();
    forward(client, targets.length);
  }).listen(listen);
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      for (const socket of openSockets) socket.destroy();
      server.close();
      await once(server, 'close');
    },
  };
}
