import { sendHttpRequest } from '@colonnade/api-client';
import type { Readiness } from '@colonnade/service-kit';
import { poll } from '@colonnade/service-kit/retry';
import type { ServiceProcess } from './service-process.ts';

const TIMEOUT_MS = 20_000;

/**
 * Waits for all of a service's readiness checks to pass, including the optional ones. It gives up after a while,
 * because the other services are useful without this one's cluster or exchange.
 * @returns why the checks still fail, or undefined if they pass
 */
export async function waitForReadinessChecks({
  url,
}: Pick<ServiceProcess, 'url'>): Promise<string | undefined> {
  let reasons: string[] = [];
  const isReady = await poll({ timeoutMs: TIMEOUT_MS, pause: 50 }, async () => {
    reasons = await sendHttpRequest(`${url}/readyz`, { signal: AbortSignal.timeout(TIMEOUT_MS) })
      .then(async (response) =>
        ((await response.json()) as Readiness).checks.flatMap(({ reason }) => reason ?? []),
      )
      .catch((error: Error) => [`it does not answer (${error.message})`]);
    return reasons.length === 0;
  });
  return isReady ? undefined : reasons.join('; ');
}
