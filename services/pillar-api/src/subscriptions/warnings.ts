import {
  findNewlyUnmatchedPatterns,
  matchesEvent,
  type ServiceEventRoles,
  type Subscription,
} from '@colonnade/contracts';
import type { EstateStore, OutsideServiceRecord } from '@colonnade/estate-store';
import { getEventTypes } from '../service-events/event-types.ts';
import { readServices, toSubscriber } from './subscriber.ts';

const MAX_LISTED_NAMES = 20;

/**
 * Warns about each pattern that matches no service's event types. This is not an error, because the service may be
 * registered later.
 * @throws ColonnadeError `unavailable`
 */
export async function checkUnmatchedPatterns(
  store: Pick<EstateStore, 'listServices'>,
  { events }: Subscription,
): Promise<string[]> {
  const services = await readServices(store);
  return events
    .filter((pattern) => pattern.includes(':'))
    .flatMap((pattern) => findPatternWarning(pattern, services) ?? []);
}

/**
 * Warns about the patterns that will no longer match any type once these records are written.
 * @throws ColonnadeError `unavailable`
 */
export async function checkRemovedTypes(
  store: Pick<EstateStore, 'listServices'>,
  records: readonly Omit<OutsideServiceRecord, 'tick'>[],
): Promise<ReturnType<typeof findNewlyUnmatchedPatterns>> {
  if (records.length === 0) return [];
  const before = (await readServices(store)).map(toEventRoles);
  const after = new Map([...before, ...records.map(toEventRoles)].map((service) => [service.id, service]));
  return findNewlyUnmatchedPatterns(before, [...after.values()]);
}

function toEventRoles(record: Omit<OutsideServiceRecord, 'tick'>): ServiceEventRoles {
  return { id: record.id, types: getEventTypes(record), patterns: toSubscriber(record)?.wants.events ?? [] };
}

/** Returns a response's `warnings` field, which is absent if there are none. */
export function toWarningsField(warnings: string[]): { warnings?: string[] } {
  return warnings.length === 0 ? {} : { warnings };
}

function findPatternWarning(pattern: string, services: readonly OutsideServiceRecord[]): string | undefined {
  const [name] = pattern.split(':');
  const matchingServices = services.filter(({ id }) => name === '*' || id === name);
  const types = matchingServices.flatMap((service) =>
    getEventTypes(service).map(({ type }) => ({ service: service.id, type })),
  );
  if (types.some((type) => matchesEvent(pattern, type))) return undefined;
  const hint =
    matchingServices.length === 0
      ? `the services are: ${formatNames(services.map(({ id }) => id))}`
      : `the types are: ${formatNames(types.map(({ service, type }) => `${service}:${type}`))}`;
  return `no service can publish an event that matches ${pattern}; ${hint}`;
}

function formatNames(names: readonly string[]): string {
  const listedNames = names.slice(0, MAX_LISTED_NAMES);
  if (names.length > MAX_LISTED_NAMES) listedNames.push('…');
  return listedNames.join(', ') || 'none';
}
