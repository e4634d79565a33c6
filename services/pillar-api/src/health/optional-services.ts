// An optional service is expected once it has answered. That survives restarts, but a restore clears it.
import { ColonnadeError, OPTIONAL_SERVICES } from '@colonnade/contracts';
import { createExpectedServiceStore, type MetadataStore } from '@colonnade/estate-store';

type RunningServices = readonly { name: string }[];

/**
 * Remembers the optional services that are running, and lists all that are expected.
 * @throws ColonnadeError `unavailable`
 */
export async function trackExpectedOptionalServices(
  store: MetadataStore,
  running: RunningServices,
): Promise<string[]> {
  const knownServices = createExpectedServiceStore(store);
  const expected: string[] = [];
  for (const service of OPTIONAL_SERVICES) {
    const isKnown = await knownServices.has(service);
    const isRunning = running.some(({ name }) => name === service);
    if (isRunning && !isKnown) await knownServices.add(service);
    if (isRunning || isKnown) expected.push(service);
  }
  return expected;
}

/**
 * @param running undefined if NATS was unreachable
 * @throws ColonnadeError `conflict` while the service answers, `bus_unavailable`, `unavailable`
 */
export async function forgetService(
  store: MetadataStore,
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
  await createExpectedServiceStore(store).delete(service);
}
