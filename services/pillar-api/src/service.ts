import type { Logger, RunningService } from '@colonnade/service-kit';
import type { PillarApiConfig } from './config.ts';
import { addApiFeature } from './features/api.ts';
import { openBaseContext } from './features/base.ts';
import { serveBus } from './features/bus.ts';
import { addEventsFeature } from './features/events.ts';
import { waitForHandover } from './features/handover.ts';
import { addDenialLimit, serveHttp } from './features/http.ts';

/**
 * Starts pillar-api: the store, bus, relay and HTTP server. Disposing of it stops accepting requests, finishes those in
 * progress and drains the bus.
 * @param stopping ends the wait for the other processes during an upgrade
 */
export async function createPillarApi(
  config: PillarApiConfig,
  logger: Logger,
  stopping?: AbortSignal,
): Promise<RunningService & { url: string }> {
  await using waitingServer = await waitForHandover(config, logger, stopping);
  await using stack = new AsyncDisposableStack();
  const base = await openBaseContext(stack, config, logger);
  const eventsFeature = addEventsFeature(base);
  const api = config.apiRole === 'events' ? undefined : addApiFeature(base, eventsFeature);
  const denials = addDenialLimit(base);
  // If the store can't be written, this is repeated before anything relies on it.
  await api?.uses.voidIfDoubtful().catch((error) => base.telemetry.jobFailed('checkSecretUses', error));
  stack.use(base.jobs.start());
  await serveBus(base, api);
  await waitingServer[Symbol.asyncDispose]();
  const url = await serveHttp(base, { eventsFeature, api, denials });
  const resources = stack.move();
  return { url, announce: { url }, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}
