import { type EventServiceAndType, matchesEvent, zEventPattern } from '@colonnade/contracts';

/** The patterns in a hook's header. A hook without any runs for every event. */
export type DeclaredEvents = { events?: readonly string[]; faults: readonly string[] };

/** Only a comment counts, because a script may have a variable of this name. */
const DIRECTIVE = /^\s*(?:#+|\/\/|--|;+)\s*HOOK_EVENTS\s*=(.*)$/u;
const MISSPELLED_DIRECTIVE = /^\s*(?:#+|\/\/|--|;+)\s*HOOKS?[_-]EVENTS?[\s:=]+[^\s:]+:\S/iu;

/**
 * Reads every `HOOK_EVENTS` line. One mistake voids them all, because a hook that missed events would never get them.
 * @param folder the name of the hook's folder
 */
export function readDeclaredEvents(
  head: { lines: string[]; laterLines: string[] },
  folder: string,
): DeclaredEvents {
  const findLists = (lines: string[]) => lines.flatMap((line) => DIRECTIVE.exec(line)?.[1] ?? []);
  const ignore = (reason: string) => ({
    faults: [`HOOK_EVENTS is ignored, so the hook runs for every event: ${reason}`],
  });
  if (findLists(head.laterLines).length > 0) return ignore('move it into the first 1,000 characters');
  if (head.lines.some((line) => MISSPELLED_DIRECTIVE.test(line) && !DIRECTIVE.test(line)))
    return ignore('begin the comment with exactly "HOOK_EVENTS ="');
  const lists = findLists(head.lines);
  if (lists.length === 0) return { faults: [] };
  if (folder !== 'external-event') return ignore('it works only in external-event');
  const events = lists.join().match(/[^\s,'"]+/gu) ?? [];
  const isValid =
    events.length > 0 &&
    events.every((pattern) => pattern.includes(':') && zEventPattern.safeParse(pattern).success);
  return isValid
    ? { events, faults: [] }
    : ignore('write each event as SERVICE:TYPE, such as shop:order.* or *:paid');
}

export function wantsEvent({ events }: DeclaredEvents, name: EventServiceAndType): boolean {
  return events?.some((pattern) => matchesEvent(pattern, name)) ?? true;
}

/** Selects the hooks that want the event with these variables. */
export function selectHooks<Hook extends { declared: DeclaredEvents }>(
  hooks: readonly Hook[],
  { COLONNADE_EVENT_SERVICE: service, COLONNADE_EVENT_TYPE: type = '' }: Readonly<Record<string, string>>,
): Hook[] {
  return hooks.filter(({ declared }) => wantsEvent(declared, { service, type }));
}
