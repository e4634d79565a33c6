// An optional service is expected once it has answered. That is stored as a lease that practically never expires, so it
// survives restarts without changing the estate's clock, and a restore clears it.
import { ColonnadeError, OPTIONAL_SERVICES } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';

type Store = Pick<EstateStore, 'getLease' | 'acquireLease' | 'releaseLease'>;
type RunningServices = readonly { name: string }[];

const HOLDER = 'health';
const CENTURY_MS = 100 * 365 * 86_400_000;

const toLeaseName = (service: string) => `expect-${service}`;

/**
 * Remembers the optional services that are running, and lists all that are expected.
 * @throws ColonnadeError `unavailable`
 */
export async function trackExpectedOptionalServices(
  store: Store,
  running: RunningServices,
): Promise<string[]> {
  const expected: string[] = [];
  for (const service of OPTIONAL_SERVICES) {
    const isKnown = ((await store.getLease(toLeaseName(service)))?.expiresAtMs ?? 0) > Date.now();
    const isRunning = running.some(({ name }) => name === service);
    if (isRunning && !isKnown) await store.acquireLease(toLeaseName(service), HOLDER, CENTURY_MS);
    if (isRunning || isKnown) expected.push(service);
  }
  return expected;
}

/**
 * @param running undefined if NATS was unreachable
 * @throws ColonnadeError `conflict` while the service answers, `bus_unavailable`, `unavailable`
 */
export async function forgetService(
  store: Store,
  service: string,
  running: RunningServices | undefined,
): Promise<void> {
  if (running === undefined)
    throw new ColonnadeError('bus_unavailable', `NATS is unreachable, so ${service} may still be running`);
  if (running.some(({ name }) => name === service))
    throw new ColonnadeError(
      'conflict',
      `${service} is still running. Stop it first, or health will expect it again`,
    );
  await store.releaseLease(toLeaseName(service), HOLDER);
}
