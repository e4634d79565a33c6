import { matchesEvent, type Subscription } from '@colonnade/contracts';
import type { EstateStore, ServiceRecord } from '@colonnade/estate-store';
import { typesOf } from '../service-events/own-types.ts';
import { readServices } from './subscriber.ts';

const NAMED_MOST = 20;

/**
 * Warns about each pattern that matches no service's event types. This is not an error, because the service may be
 * registered later.
 * @throws ColonnadeError `unavailable`
 */
export async function warnOfIdlePatterns(
  store: Pick<EstateStore, 'listServices'>,
  { events }: Subscription,
): Promise<{ warnings?: string[] }> {
  const services = await readServices(store);
  const warnings = events.filter((one) => one.includes(':')).flatMap((one) => warningOf(one, services) ?? []);
  return warnings.length === 0 ? {} : { warnings };
}

function warningOf(pattern: string, services: readonly ServiceRecord[]): string | undefined {
  const [name] = pattern.split(':');
  const named = services.filter(({ id }) => name === '*' || id === name);
  const types = named.flatMap((one) => typesOf(one).map(({ type }) => ({ service: one.id, type })));
  if (types.some((type) => matchesEvent(pattern, type))) return undefined;
  const known =
    named.length === 0
      ? `the services are: ${listOf(services.map(({ id }) => id))}`
      : `the types are: ${listOf(types.map(({ service, type }) => `${service}:${type}`))}`;
  return `no service can publish an event that matches ${pattern}; ${known}`;
}

function listOf(names: readonly string[]): string {
  return [...names.slice(0, NAMED_MOST), ...(names.length > NAMED_MOST ? ['…'] : [])].join(', ') || 'none';
}
