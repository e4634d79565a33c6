// This file also runs in the browser, so it imports nothing.

/** The name that patterns are matched against. `service` is undefined for Colonnade's own events. */
export type EventServiceAndType = { service: string | undefined; type: string };

/** The name of the event that is stored under this subject of EVENTS or EVENTS_EXTERNAL. */
export function parseEventSubject(subject: string): EventServiceAndType {
  const [, area, , ...tokens] = subject.split('.');
  const service = area === 'events' ? undefined : tokens.shift();
  return { service, type: tokens.join('.') };
}

/**
 * Matches `TYPE` against Colonnade's events and `SERVICE:TYPE` against a service's. `*` matches any service, or the
 * rest of a type.
 */
export function matchesEvent(pattern: string, { service, type }: EventServiceAndType): boolean {
  const [typePattern = '', servicePattern] = pattern.split(':').reverse();
  if (servicePattern === '*' ? service === undefined : servicePattern !== service) return false;
  return typePattern.endsWith('*') ? type.startsWith(typePattern.slice(0, -1)) : type === typePattern;
}
