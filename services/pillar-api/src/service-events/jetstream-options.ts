import { SERVICE_EVENTS_STREAM } from '@colonnade/contracts';
import { EventRefusal } from './publish.ts';

/** Headers that a server adds or acts on before we get the message, so they ask nothing of the stream. */
const INFORMATIONAL_HEADER =
  /^nats-(?:request-info|trace-.*|stream|subject|sequence|last-sequence|time-stamp|num-pending|pin-id)$/u;

/**
 * Refuses JetStream's publish options unless they hold anyway. Most can't be honored, because all services share one
 * stream.
 * @param headers keyed by lowercase name
 * @throws EventRefusal
 */
export function assertOptionsHonored(headers: Readonly<Record<string, string>>, eventId: string): void {
  for (const [name, value] of Object.entries(headers)) {
    const problem = findProblem(name, value, eventId);
    if (problem === undefined) continue;
    const field = name.slice(0, 64).replaceAll(/\b[a-z]/gu, (letter) => letter.toUpperCase());
    throw new EventRefusal('option_refused', 'unprocessable', `${field}: ${problem}`, field);
  }
}

function findProblem(name: string, value: string, eventId: string): string | undefined {
  if (!name.startsWith('nats-') || value === '' || INFORMATIONAL_HEADER.test(name)) return undefined;
  if (name === 'nats-msg-id')
    return value === eventId
      ? undefined
      : "differs from the event's id, by which Colonnade recognizes duplicates. Make them equal, or leave the header out";
  if (name === 'nats-expected-stream')
    return value === SERVICE_EVENTS_STREAM
      ? undefined
      : `events are stored in ${SERVICE_EVENTS_STREAM}. Expect that stream, or leave the header out`;
  return 'this JetStream option is not supported, because all services share one stream. Publish without it';
}
