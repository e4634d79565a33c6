import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

type Address = { host: string; port: number };
export type Balancer = AsyncDisposable & { port: number };

/** Starts a local TCP load balancer that forwards each connection to the next server that accepts it. */
export async function startBalancer(
  targets: readonly Address[],
  listen: Address = { host: '127.0.0.1', port: 0 },
): Promise<Balancer> {
  const open = new Set<Socket>();
  let turn = 0;
  const keep = (socket: Socket) => {
    open.add(socket);
    socket.on('error', () => {});
    socket.on('close', () => open.delete(socket));
  };
  const attempt = (near: Socket, left: number) => {
    if (left === 0) return void near.destroy();
    turn += 1;
    const { host, port } = targets[turn % targets.length] as Address;
    const far = connect({ host, port, timeout: 3000 });
    keep(far);
    far.once('connect', () => {
      far.setTimeout(0);
      near.pipe(far).pipe(near);
      far.on('close', () => near.destroy());
      near.on('close', () => far.destroy());
    });
    far.once('timeout', () => far.destroy(new Error('too slow')));
    far.once('error', () => {
      if (far.bytesRead === 0 && far.bytesWritten === 0) attempt(near, left - 1);
    });
  };
  const server = createServer({ pauseOnConnect: false }, (near) => {
    keep(near);
    near.pause();
    attempt(near, targets.length);
  }).listen(listen);
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      for (const socket of open) socket.destroy();
      server.close();
      await once(server, 'close');
    },
  };
}
