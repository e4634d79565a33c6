// This file also runs in the browser, so it imports nothing.

/** The name that patterns are matched against. `service` is undefined for Colonnade's own events. */
export type EventName = { service: string | undefined; type: string };

/** The name of the event that is stored under this subject of EVENTS or EVENTS_EXTERNAL. */
export function eventNameOf(subject: string): EventName {
  const [, area, , ...words] = subject.split('.');
  const service = area === 'events' ? undefined : words.shift();
  return { service, type: words.join('.') };
}

/**
 * Matches `TYPE` against Colonnade's events and `SERVICE:TYPE` against a service's. `*` matches any service, or the
 * rest of a type.
 */
export function matchesEvent(pattern: string, { service, type }: EventName): boolean {
  const [wanted = '', of] = pattern.split(':').reverse();
  if (of === '*' ? service === undefined : of !== service) return false;
  return wanted.endsWith('*') ? type.startsWith(wanted.slice(0, -1)) : type === wanted;
}
