import type { ConsumerLag, Inspector, ServiceInstance } from '@colonnade/bus';
import { POSSIBLE_CONSUMERS } from '@colonnade/contracts';

/** The timeout for the first attempt. A service that takes longer is reported as slow. */
export const PROMPT_MS = 1000;

export type ServiceProbe = {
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
  inspector: Pick<Inspector, 'services' | 'consumers'>,
  needed: readonly string[],
  timeoutMs: number,
): Promise<ServiceProbe> {
  const missingOf = (found: readonly ServiceInstance[]) =>
    needed.filter((name) => !found.some((one) => one.name === name));
  const [prompt, consumers] = await Promise.all([inspector.services(PROMPT_MS), inspector.consumers()]);
  const services = missingOf(prompt).length > 0 ? await inspector.services(timeoutMs) : prompt;
  return { services, consumers, missing: missingOf(services), unread: unreadOf(consumers, services) };
}

/**
 * A reader sends no pull while it works on its messages. But NATS also lists the messages of a dead reader as in
 * progress, so its service must respond too.
 */
function unreadOf(consumers: readonly ConsumerLag[], services: readonly ServiceInstance[]): string[] {
  const logs = consumers.some(({ name }) => name === 'copy') ? 2 : 1;
  const isBusy = ({ stream, name, unacknowledged }: ConsumerLag) => {
    const user = POSSIBLE_CONSUMERS.find((one) => one.stream === stream && one.durable === name)?.user;
    const running = services.filter((one) => one.name === user).length;
    return unacknowledged > 0 && running >= (user === 'audit-sink' ? logs : 1);
  };
  return consumers
    .filter((one) => one.readers === 0 && !isBusy(one))
    .map(({ stream, name }) => `${stream}/${name}`);
}
