import type { FastifyReply } from 'fastify';

/** Returns a signal that aborts if the client closes its connection before it has the response. */
export function createDisconnectSignal({ raw }: FastifyReply): AbortSignal {
  if (raw.destroyed) return AbortSignal.abort();
  const controller = new AbortController();
  raw.once('close', () => raw.writableEnded || controller.abort());
  return controller.signal;
}
