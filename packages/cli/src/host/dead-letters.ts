import { readEvent } from '@colonnade/audit-log';
import type { StoredDeadLetter } from '@colonnade/bus';
import { fromPlain } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import { EVENT_COLUMNS } from '../resources/events.ts';
import type { Session } from '../session.ts';
import { showList } from '../terminal/answers.ts';
import { escapeLine } from '../terminal/escape.ts';

export const DEAD_LETTERS = [
  defineCommand({
    path: 'audit dead',
    summary: 'show audit records that a backend refused, with the reason',
    details:
      'It reads the stream AUDIT_DEAD as the NATS user "operator", oldest first. A line has the time, backend, reason, sequence number in AUDIT, and Audit-ID. --json adds the record in base64. Dead letters do not expire. If their stream is full, the log file stops at the next refused record.',
    options: {
      backend: {
        value: 'NAME',
        choices: ['file', 'webhook', 'ingest'],
        help: 'only records that this backend refused',
      },
    },
    examples: [
      ['audit dead', 'all of them'],
      ['audit dead --backend webhook --json', 'what the webhook has refused, with the records'],
    ],
    run: (session, { options }) =>
      showDeadLetters(session, 'AUDIT_DEAD', {
        of: 'backend',
        only: options.backend,
        endOf: ({ seq, payload_b64 }) => `seq ${seq}  ${auditIdIn(payload_b64)}`,
      }),
  }),
  defineCommand({
    path: 'events dead',
    summary: 'show events that were refused, or that hooks or a subscriber did not take',
    details:
      'Without --subscriber, it reads the newest 50 dead letters of each publishing service as the NATS user "operator". A line has the time, service, reason, Audit-ID or number, type and id. --json adds the beginning of the event in base64, without its data if a schema marks a field as writeOnly.',
    options: {
      service: { value: 'NAME', orArgument: true, help: 'only events that this service has published' },
      subscriber: { value: 'NAME', help: 'the events that this service did not acknowledge' },
    },
    examples: [
      ['events dead', 'refused events, and those whose hooks failed'],
      ['events dead --subscriber billing --json', 'what a subscriber did not take, with the data'],
    ],
    async run(session, { options: { service, subscriber } }) {
      if (subscriber !== undefined) {
        if (service !== undefined) throw usageError('give --service or --subscriber, not both');
        return await showList(
          session,
          'GET /services/:id/dead-letters',
          { params: { id: subscriber } },
          EVENT_COLUMNS,
        );
      }
      await showDeadLetters(session, 'EVENTS_DEAD', {
        of: 'service',
        only: service,
        endOf: ({ audit_id, seq, payload_b64 }) =>
          `${audit_id ?? (seq > 0 ? `number ${seq}` : '-')}  ${typeAndIdIn(payload_b64)}`,
      });
      session.out.note('for the dead letters of a subscriber, add --subscriber NAME');
    },
  }),
];

/** A refused event may be no event at all, or cut off. */
function typeAndIdIn(payload: string): string {
  try {
    const { type = '-', id = '-' } = JSON.parse(Buffer.from(payload, 'base64').toString());
    return `${type}  ${id}`;
  } catch {
    return '-  -';
  }
}

/** The payload may be cut off, or be no event, or no JSON at all. */
function auditIdIn(payload: string): string {
  const read = readEvent(Buffer.from(payload, 'base64'));
  return read.ok ? read.event.auditID : '-';
}

/**
 * Shows dead letters, oldest first: a line each, or with --json all fields and the message in base64.
 * @param what the JSON name of a letter's owner, the only owner to show, and the end of each line
 */
async function showDeadLetters(
  session: Session,
  stream: 'AUDIT_DEAD' | 'EVENTS_DEAD',
  what: { of: string; only: string | undefined; endOf: (one: StoredDeadLetter['letter']) => string },
): Promise<void> {
  await using inspector = await session.inspector();
  let found = 0;
  for await (const { letter, of, storedAt } of inspector.deadLetters(stream)) {
    if (what.only !== undefined && of !== what.only) continue;
    found += 1;
    if (session.json) await session.out.json(fromPlain({ time: storedAt, [what.of]: of, ...letter }));
    else {
      const words = [storedAt, of, letter.reason, letter.detail || '-', what.endOf(letter)];
      await session.out.line(escapeLine(words.join('  ')));
    }
  }
  if (found === 0) session.out.note('there are no dead letters');
}
