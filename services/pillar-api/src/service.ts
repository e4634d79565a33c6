import type { Logger, Running } from '@colonnade/service-kit';
import type { PillarApiConfig } from './config.ts';
import { addApi } from './features/api.ts';
import { openBase } from './features/base.ts';
import { serveBus } from './features/bus.ts';
import { addEvents } from './features/events.ts';
import { addDenialLimit, serveHttp } from './features/http.ts';

/**
 * Starts pillar-api: the store, bus, relay and HTTP server. Disposing of it stops accepting requests, finishes those in
 * progress and drains the bus.
 */
export async function createPillarApi(
  config: PillarApiConfig,
  logger: Logger,
): Promise<Running & { url: string }> {
  await using stack = new AsyncDisposableStack();
  const base = await openBase(stack, config, logger);
  const events = addEvents(base);
  const api = config.apiRole === 'events' ? undefined : addApi(base, events);
  const denials = addDenialLimit(base);
  stack.use(base.jobs.start());
  await serveBus(base, api);
  const url = await serveHttp(base, { events, api, denials });
  const resources = stack.move();
  return { url, announce: { url }, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}
