import type { ConsumerLag, Inspector, ServiceInstance } from '@colonnade/bus';
import { AUDIT_STREAM } from '@colonnade/contracts';

/** The timeout for the first attempt. A service that takes longer is reported as slow. */
export const FIRST_PROBE_TIMEOUT_MS = 1000;

export type ServiceProbeResult = {
  services: ServiceInstance[];
  consumers: ConsumerLag[];
  /** The required services that did not respond. */
  missing: string[];
  /** The readers that have no active client, as `STREAM/READER`. */
  unread: string[];
};

/**
 * Finds the running services and readers. If a required service is missing, tries once more and waits up to
 * `timeoutMs`.
 */
export async function probeServices(
  inspector: Pick<Inspector, 'listServices' | 'listConsumers'>,
  requiredServices: readonly string[],
  timeoutMs: number,
): Promise<ServiceProbeResult> {
  const findMissing = (instances: readonly ServiceInstance[]) =>
    requiredServices.filter((name) => !instances.some((instance) => instance.name === name));
  const [fastServices, consumers] = await Promise.all([
    inspector.listServices(FIRST_PROBE_TIMEOUT_MS),
    inspector.listConsumers(),
  ]);
  const services =
    findMissing(fastServices).length > 0 ? await inspector.listServices(timeoutMs) : fastServices;
  return {
    services,
    consumers,
    missing: findMissing(services),
    unread: findUnreadConsumers(consumers, services),
  };
}

/**
 * hook-runner sends no pull while a hook runs. But NATS also lists the messages of a dead reader as in progress, so
 * hook-runner must respond too. An audit reader that stops pulling is stuck, for example on a full disk.
 */
function findUnreadConsumers(
  consumers: readonly ConsumerLag[],
  services: readonly ServiceInstance[],
): string[] {
  const runsHooks = services.some(({ name }) => name === 'hook-runner');
  const isBusy = ({ stream, unacknowledged }: ConsumerLag) =>
    runsHooks && stream !== AUDIT_STREAM && unacknowledged > 0;
  return consumers
    .filter((consumer) => consumer.readers === 0 && !isBusy(consumer))
    .map(({ stream, name }) => `${stream}/${name}`);
}
