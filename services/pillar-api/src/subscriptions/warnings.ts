import {
  ESTATE_EVENT_TYPES,
  findNewlyUnmatchedPatterns,
  matchesEvent,
  type Place,
  type ServiceEventRoles,
  type Subscription,
} from '@colonnade/contracts';
import type { EstateStore, OutsideServiceRecord } from '@colonnade/estate-store';
import { getEventTypes } from '../service-events/event-types.ts';
import { canBeInScope } from './select.ts';
import { readServices, toSubscriber } from './subscriber.ts';
import { isProposalEvent } from './team-proposal-events.ts';

const MAX_LISTED_NAMES = 20;

/** A warning names only the services that its reader may see. */
type ReadCheck = (place: Place) => boolean;

/**
 * Warns about each pattern that matches no service's event types. This is not an error, because the service may be
 * registered later. Also warns about each pattern whose events the subscription's scope always filters out.
 * @throws ColonnadeError `unavailable`
 */
export async function checkUnmatchedPatterns(
  store: Pick<EstateStore, 'listServices'>,
  { events, scope }: Subscription,
  { canRead = () => true, team }: { canRead?: ReadCheck; team?: string | undefined } = {},
): Promise<string[]> {
  const services = (await readServices(store)).filter(({ id }) => canRead({ service: id }));
  const warnings = events
    .filter((pattern) => pattern.includes(':'))
    .flatMap((pattern) => findPatternWarning(pattern, services) ?? []);
  if (team !== undefined)
    return [
      ...warnings,
      ...events
        .filter(
          (pattern) =>
            !pattern.includes(':') &&
            !listEstateTypes(pattern).some((type) => canBeInScope(type) || isProposalEvent(type)),
        )
        .map(
          (pattern) =>
            `no event that matches ${pattern} will arrive, because such events belong to no team; ask an admin to set the subscription`,
        ),
    ];
  for (const pattern of scope === undefined ? [] : events.filter(isNeverInScope))
    warnings.push(
      `no event that matches ${pattern} will arrive, because such events are in no scope; subscribe to them without a collection or name prefix`,
    );
  return warnings;
}

/**
 * Warns about the patterns that will no longer match any type once these records are written.
 * @throws ColonnadeError `unavailable`
 */
export async function checkRemovedTypes(
  store: Pick<EstateStore, 'listServices'>,
  records: readonly Omit<OutsideServiceRecord, 'tick'>[],
  canRead: ReadCheck = () => true,
): Promise<ReturnType<typeof findNewlyUnmatchedPatterns>> {
  if (records.length === 0) return [];
  const before = (await readServices(store)).filter(({ id }) => canRead({ service: id })).map(toEventRoles);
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

function listEstateTypes(pattern: string) {
  return ESTATE_EVENT_TYPES.filter((type) => matchesEvent(pattern, { service: undefined, type }));
}

function isNeverInScope(pattern: string): boolean {
  const types = listEstateTypes(pattern);
  return types.length > 0 && !types.some(canBeInScope);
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
