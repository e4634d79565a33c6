import { setTimeout as delay } from 'node:timers/promises';
import type { Readiness } from '@colonnade/service-kit';
import type { ServiceProcess } from './service-process.ts';

const PATIENCE_MS = 20_000;

/**
 * Waits for all of a service's readiness checks to pass, including the optional ones. It gives up after a while,
 * because the other services are useful without this one's cluster or exchange.
 * @returns why the checks still fail, or undefined if they pass
 */
export async function findFailingChecks({ url }: Pick<ServiceProcess, 'url'>): Promise<string | undefined> {
  const untilMs = performance.now() + PATIENCE_MS;
  for (;;) {
    const reasons = await fetch(`${url}/readyz`, { signal: AbortSignal.timeout(PATIENCE_MS) })
      .then(async (answer) =>
        ((await answer.json()) as Readiness).checks.flatMap(({ reason }) => reason ?? []),
      )
      .catch((error: Error) => [`it does not answer (${error.message})`]);
    if (reasons.length === 0) return undefined;
    if (performance.now() > untilMs) return reasons.join('; ');
    await delay(50);
  }
}
