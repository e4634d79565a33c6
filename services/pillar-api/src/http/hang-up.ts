import type { FastifyReply } from 'fastify';

/** Returns a signal that aborts if the client closes its connection before it has the response. */
export function watchHangUp({ raw }: FastifyReply): AbortSignal {
  if (raw.destroyed) return AbortSignal.abort();
  const hungUp = new AbortController();
  raw.once('close', () => raw.writableEnded || hungUp.abort());
  return hungUp.signal;
}
