import type { Bus } from '@colonnade/bus';
import { ColonnadeError, formatQuantity } from '@colonnade/contracts';

type Ability = Awaited<ReturnType<Bus['listServices']>>[number]['abilities'][number];

/** The services that read the estate's store. */
const STORE_READERS = ['pillar-api', 'pillar-merger'];

/** Listing the services means waiting for slow replies, so the result is reused for this many milliseconds. */
export const ABILITY_CACHE_MS = 10_000;
const teamsTrustedUntilMs = new WeakMap<object, number>();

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

/**
 * Rejects a write of something that belongs to a team while an older process runs, which would ignore it or drop it.
 * @param what completes the sentence "1 process of an earlier release cannot read …"
 * @throws ColonnadeError `conflict` | `bus_unavailable`
 */
export async function requireTeamsSupported(bus: Pick<Bus, 'listServices'>, what: string): Promise<void> {
  if (performance.now() < (teamsTrustedUntilMs.get(bus) ?? 0)) return;
  await requireServicesUpgraded(bus, 'teams', `cannot read ${what}`);
  teamsTrustedUntilMs.set(bus, performance.now() + ABILITY_CACHE_MS);
}

/** @throws ColonnadeError `bus_unavailable` */
export async function describeOlderServices(
  bus: Pick<Bus, 'listServices'>,
  ability: Ability,
  consequence: string,
): Promise<string | undefined> {
  const services = await bus.listServices();
  // crypto-kms keeps its own copy of team roles.
  const concerned = ability === 'teams' ? [...STORE_READERS, 'crypto-kms'] : STORE_READERS;
  const olderServices = services.filter(
    ({ name, abilities }) => concerned.includes(name) && !abilities.includes(ability),
  );
  if (olderServices.length === 0) return undefined;
  const names = [...new Set(olderServices.map(({ name }) => name))].join(' and ');
  return `${formatQuantity(olderServices.length, 'process', 'processes')} of an earlier release ${consequence}: ${names}`;
}
