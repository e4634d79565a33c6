import type { ConsumerLag, Inspector, ServiceInstance } from '@colonnade/bus';

/** How long the first look waits. A service that takes longer is slow. */
export const PROMPT_MS = 1000;

export type WhoWorks = {
  services: ServiceInstance[];
  consumers: ConsumerLag[];
  /** The needed services that did not answer. */
  missing: string[];
  /** Each `STREAM/READER` that nobody reads. */
  unread: string[];
};

/** If a needed service is missing, looks once more and waits `timeoutMs`. */
export async function findWhoWorks(
  inspector: Pick<Inspector, 'services' | 'consumers'>,
  needed: readonly string[],
  timeoutMs: number,
): Promise<WhoWorks> {
  const missingOf = (found: readonly ServiceInstance[]) =>
    needed.filter((name) => !found.some((one) => one.name === name));
  const [prompt, consumers] = await Promise.all([inspector.services(PROMPT_MS), inspector.consumers()]);
  const services = missingOf(prompt).length > 0 ? await inspector.services(timeoutMs) : prompt;
  return { services, consumers, missing: missingOf(services), unread: unreadOf(consumers) };
}

function unreadOf(consumers: readonly ConsumerLag[]): string[] {
  return consumers.filter(({ readers }) => readers === 0).map(({ stream, name }) => `${stream}/${name}`);
}
