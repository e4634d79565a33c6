import type { Bus } from '@colonnade/bus';
import { ColonnadeError, formatQuantity } from '@colonnade/contracts';

type Ability = Awaited<ReturnType<Bus['listServices']>>[number]['abilities'][number];

/** The services that read the estate's store. */
const STORE_READERS = ['pillar-api', 'pillar-merger'];

/**
 * Returns a function that tells whether a pillar-api from before 0.4.0 answers on the bus. Listing the services takes a
 * second, so it stops asking once there is none. If a rollback brings one back, approvals only have to be repeated.
 */
export function createOlderApiCheck(bus: Pick<Bus, 'listServices'>): () => Promise<boolean> {
  let isUpgraded = false;
  return async () => {
    if (isUpgraded) return false;
    // Proposals must not depend on the bus.
    const services = await bus.listServices().catch(() => undefined);
    if (services?.some(({ name, abilities }) => name === 'pillar-api' && !abilities.includes('markers')))
      return true;
    isUpgraded = services !== undefined;
    return false;
  };
}

/**
 * Rejects a write that an older running process could not read.
 * @param consequence completes the sentence "1 process of an earlier release …"
 * @throws ColonnadeError `conflict` | `bus_unavailable`
 */
export async function requireServicesUpgraded(
  bus: Pick<Bus, 'listServices'>,
  ability: Ability,
  consequence: string,
): Promise<void> {
  const reason = await describeOlderServices(bus, ability, consequence);
  if (reason !== undefined) throw new ColonnadeError('conflict', `${reason}. Upgrade all services first`);
}

/** @throws ColonnadeError `bus_unavailable` */
export async function describeOlderServices(
  bus: Pick<Bus, 'listServices'>,
  ability: Ability,
  consequence: string,
): Promise<string | undefined> {
  const services = await bus.listServices();
  const olderServices = services.filter(
    ({ name, abilities }) => STORE_READERS.includes(name) && !abilities.includes(ability),
  );
  if (olderServices.length === 0) return undefined;
  const names = [...new Set(olderServices.map(({ name }) => name))].join(' and ');
  return `${formatQuantity(olderServices.length, 'process', 'processes')} of an earlier release ${consequence}: ${names}`;
}
