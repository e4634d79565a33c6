import { matchesEvent } from './event-names.ts';

export type ServiceEventRoles = {
  id: string;
  types: readonly { type: string }[];
  patterns: readonly string[];
};

/**
 * Warns of each pattern that a change to some services leaves without a matching type.
 * @returns the warnings, each with a service that used to publish such a type
 */
export function findNewlyUnmatchedPatterns(
  before: readonly ServiceEventRoles[],
  after: readonly ServiceEventRoles[],
): { publisher: string; warning: string }[] {
  const findPublisher = (services: readonly ServiceEventRoles[], pattern: string) =>
    services.find(({ id, types }) => types.some(({ type }) => matchesEvent(pattern, { service: id, type })));
  const changed = before.filter((service) => !after.includes(service));
  return after.flatMap(({ id, patterns }) =>
    patterns.flatMap((pattern) => {
      const publisher = findPublisher(changed, pattern);
      if (publisher === undefined || findPublisher(after, pattern) !== undefined) return [];
      const warning = `${id} subscribes to ${pattern}, but after this change no service can publish such an event; declare the type again, or change the subscription of ${id}`;
      return { publisher: publisher.id, warning };
    }),
  );
}
