import { once } from 'node:events';
import { createServer } from 'node:net';

const HOST = '127.0.0.1';

export type HeldPort = AsyncDisposable & { readonly port: number };

/**
 * Takes a port of 127.0.0.1, so that no other process gets it until this is disposed.
 * @throws Error `EADDRINUSE`: another process has the port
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
