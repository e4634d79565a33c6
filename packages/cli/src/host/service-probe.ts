import type { ConsumerLag, Inspector, ServiceInstance } from '@colonnade/bus';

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
  return { services, consumers, missing: missingOf(services), unread: unreadOf(consumers) };
}

function unreadOf(consumers: readonly ConsumerLag[]): string[] {
  return consumers.filter(({ readers }) => readers === 0).map(({ stream, name }) => `${stream}/${name}`);
}
