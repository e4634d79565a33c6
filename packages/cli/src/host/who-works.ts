import type { ConsumerLag, Inspector, ServiceInstance } from '@colonnade/bus';

/** A look lasts a second. On a busy host, a service or this command itself can miss one. */
const LOOKS = 4;

export type WhoWorks = {
  services: ServiceInstance[];
  consumers: ConsumerLag[];
  /** The needed services that did not answer. */
  missing: string[];
  /** Each `STREAM/READER` that nobody reads. */
  unread: string[];
};

/** Looks again while a needed service is missing, or a stream has no reader. */
export async function findWhoWorks(
  inspector: Pick<Inspector, 'services' | 'consumers'>,
  needed: readonly string[],
): Promise<WhoWorks> {
  for (let look = 1; ; look++) {
    const [services, consumers] = await Promise.all([inspector.services(), inspector.consumers()]);
    const missing = needed.filter((name) => !services.some((one) => one.name === name));
    const unread = consumers
      .filter(({ readers }) => readers === 0)
      .map(({ stream, name }) => `${stream}/${name}`);
    if (look === LOOKS || missing.length + unread.length === 0)
      return { services, consumers, missing, unread };
  }
}
