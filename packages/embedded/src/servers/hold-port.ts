import { once } from 'node:events';
import { createServer } from 'node:net';

const HOST = '127.0.0.1';

export type HeldPort = AsyncDisposable & { readonly port: number };

/**
 * Holds a port on 127.0.0.1 so that no other process can take it until the result is disposed.
 * @throws Error `EADDRINUSE` if another process is using the port
 */
export async function holdPort(port: number): Promise<HeldPort> {
  const server = createServer((socket) => socket.destroy()).listen(port, HOST);
  await once(server, 'listening');
  return {
    port,
    async [Symbol.asyncDispose]() {
      if (!server.listening) return;
      server.close();
      await once(server, 'close');
    },
  };
}
