import type { ConsumerLag, Inspector, ServiceInstance } from '@colonnade/bus';

/** A reader looks absent between two pulls, so it gets several looks. */
const LOOKS = 4;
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

/** If a needed service is missing, looks once more and waits `timeoutMs`. Looks again while a stream has no reader. */
export async function findWhoWorks(
  inspector: Pick<Inspector, 'services' | 'consumers'>,
  needed: readonly string[],
  timeoutMs: number,
): Promise<WhoWorks> {
  const missingOf = (found: readonly ServiceInstance[]) =>
    needed.filter((name) => !found.some((one) => one.name === name));
  let [services, consumers] = await Promise.all([inspector.services(PROMPT_MS), inspector.consumers()]);
  if (missingOf(services).length > 0) services = await inspector.services(timeoutMs);
  for (let look = 1; look < LOOKS && unreadOf(consumers).length > 0; look++)
    consumers = await inspector.consumers();
  return { services, consumers, missing: missingOf(services), unread: unreadOf(consumers) };
}

function unreadOf(consumers: readonly ConsumerLag[]): string[] {
  return consumers.filter(({ readers }) => readers === 0).map(({ stream, name }) => `${stream}/${name}`);
}
