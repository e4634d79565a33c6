import { readEvent } from '@colonnade/audit-log';
import type { StoredDeadLetter } from '@colonnade/bus';
import { fromPlain } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import type { Session } from '../session.ts';
import { escapeLine } from '../terminal/escape.ts';

export const DEAD_LETTERS = [
  defineCommand({
    path: 'audit dead',
    summary: 'show audit records that a backend refused, with the reason',
    details:
      'The dead letters of the stream AUDIT_DEAD, oldest first, as the NATS user "operator": when, which backend, why, the sequence in AUDIT, and the Audit-ID where the record has one. With --json the record itself is there too, in base64. Nothing removes them: when the stream is full, the file stops at the next one.',
    options: {
      backend: { value: 'NAME', choices: ['file', 'webhook', 'ingest'], help: 'only of this one' },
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
    summary: 'show events of outside services that were refused, or whose hooks failed for too long',
    details:
      'The dead letters of the stream EVENTS_DEAD, oldest first, as the NATS user "operator": when, which service, why, and the Audit-ID of the request, whose record says who and from where. An event whose hooks failed has no Audit-ID. With --json the event is there too, in base64: its beginning, and without its data where a schema of the service marks something writeOnly. Of each service the newest 200 are kept.',
    options: { service: { value: 'NAME', orArgument: true, help: 'only of this one' } },
    examples: [
      ['events dead', 'all of them'],
      ['events dead --service shop --json', 'of one service, with the events'],
    ],
    run: (session, { options }) =>
      showDeadLetters(session, 'EVENTS_DEAD', {
        of: 'service',
        only: options.service,
        endOf: ({ audit_id }) => audit_id ?? '-',
      }),
  }),
];

/** Of what may be no JSON, or no event, or cut. */
function auditIdIn(payload: string): string {
  const read = readEvent(Buffer.from(payload, 'base64'));
  return read.ok ? read.event.auditID : '-';
}

/**
 * Shows dead letters, oldest first: a line each for a person, and with --json all of them, the message in base64.
 * @param what how JSON calls whose a letter is, only whose to show, and what a line ends in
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
