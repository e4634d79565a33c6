import { parseAuditEvent } from '@colonnade/audit-log';
import type { StoredDeadLetter } from '@colonnade/bus';
import { ColonnadeError, serviceEventSubject } from '@colonnade/contracts';
import { fromPlain, stringifyOrdered } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import { showEvents } from '../resources/event-lists.ts';
import type { Session } from '../session.ts';
import { escapeLine } from '../terminal/escape.ts';
import { printRecordDescription } from '../terminal/record-description.ts';
import { createTable } from '../terminal/table.ts';
import { formatAgeAndTime } from '../terminal/times.ts';

export const DEAD_LETTER_COMMANDS = [
  defineCommand({
    path: 'audit dead',
    summary: 'show audit records that a backend refused, with the reason',
    details:
      'Reads the AUDIT_DEAD stream as the NATS user "operator", oldest first. Each line shows the time, backend, reason, sequence number in AUDIT, and Audit-ID. --json adds the record in base64. Dead letters do not expire. If their stream fills up, writing to the log file stops at the next refused record.',
    options: {
      backend: {
        value: 'NAME',
        choices: ['file', 'webhook', 'ingest'],
        help: 'only records that this backend refused',
      },
    },
    examples: [
      ['audit dead', 'all of them'],
      ['audit dead --backend webhook --json', 'the full records that the webhook refused'],
    ],
    async run(session, { options }) {
      for await (const { letter, source: backend, storedAt } of readDeadLetters(
        session,
        'AUDIT_DEAD',
        options.backend,
      )) {
        const { reason, detail, seq, payload_b64 } = letter;
        const fields = [storedAt, backend, reason, detail || '-', `seq ${seq}`, extractAuditId(payload_b64)];
        if (session.json) await session.out.json(fromPlain({ time: storedAt, backend, ...letter }));
        else await session.out.line(escapeLine(fields.join('  ')));
      }
    },
  }),
  defineCommand({
    path: 'events dead',
    summary: 'show events that were refused, or that a hook or subscriber failed to process',
    details:
      'Without --subscriber, reads the 50 newest dead letters of each publishing service as the NATS user "operator". Without NATS settings, --service reads that service’s through the API. An event is marked as retried once its hooks succeed after "events retry-hooks". --json adds the start of the event in base64, without its data if a schema marks any field as writeOnly.',
    options: {
      service: { value: 'NAME', orArgument: true, help: 'only events that this service published' },
      subscriber: { value: 'NAME', help: 'the events that this service did not acknowledge' },
    },
    examples: [
      ['events dead', 'refused events, and those whose hooks failed'],
      [
        'events dead --subscriber billing --json',
        'events that a subscriber did not acknowledge, with their data',
      ],
    ],
    async run(session, { options: { service, subscriber } }) {
      if (subscriber !== undefined) {
        if (service !== undefined) throw usageError('use either --service or --subscriber, not both');
        return await showEvents(
          session,
          'GET /services/:id/dead-letters',
          { params: { id: subscriber } },
          { ATTEMPTS: { right: 'attempts' }, REASON: 'reason' },
        );
      }
      await showServiceLetters(session, await readServiceLetters(session, service));
      session.out.note('to see a subscriber’s dead letters, add --subscriber NAME');
    },
  }),
];

/** A team's members have no NATS user, so they read one service's dead letters through the API. */
async function readServiceLetters(session: Session, id: string | undefined): Promise<StoredDeadLetter[]> {
  try {
    return await Array.fromAsync(readDeadLetters(session, 'EVENTS_DEAD', id));
  } catch (error) {
    if (id === undefined || !(error instanceof ColonnadeError) || error.code !== 'misconfigured') throw error;
  }
  const { items } = await session.api().call('GET /services/:id/refusals', { params: { id } });
  if (items.length === 0) session.out.note('there are no dead letters from refused events or failed hooks');
  return items.toReversed().map(({ at, event, number = 0, ...fields }) => {
    const payload_b64 = Buffer.from(stringifyOrdered(event)).toString('base64');
    const subject = serviceEventSubject(id, extractAttribute(payload_b64, 'type'));
    const letter = { ...fields, seq: Number(number), subject, payload_b64 };
    return { letter, source: id, storedAt: at, hooksSucceeded: false };
  });
}

/**
 * Shows the dead letters of services. A letter reporting that hooks succeeded is not listed itself, but marks the
 * event's earlier letters as retried.
 */
async function showServiceLetters(session: Session, letters: readonly StoredDeadLetter[]): Promise<void> {
  const rows = letters.flatMap((entry, index) => {
    if (entry.hooksSucceeded) return [];
    const retryMarker = letters
      .slice(index)
      .find((later) => later.hooksSucceeded && later.letter.seq === entry.letter.seq);
    return [
      {
        time: entry.storedAt,
        service: entry.source,
        ...entry.letter,
        ...(retryMarker && { retried_at: retryMarker.storedAt }),
      },
    ];
  });
  if (session.json) {
    for (const row of rows) await session.out.json(fromPlain(row));
    return;
  }
  if (session.isHumanReadable) return await printLetterDetails(session, rows);
  const columns = Object.entries<(row: (typeof rows)[number]) => string>({
    TIME: ({ time }) => time,
    SERVICE: ({ service }) => service,
    REASON: ({ reason }) => reason,
    DETAIL: ({ detail }) => detail || '-',
    REFERENCE: ({ audit_id, seq }) => audit_id ?? (seq > 0 ? `number ${seq}` : '-'),
    TYPE: ({ payload_b64 }) => extractAttribute(payload_b64, 'type'),
    ID: ({ payload_b64 }) => extractAttribute(payload_b64, 'id'),
    RETRIED: ({ retried_at }) => retried_at ?? '-',
  }).map(([title, getCell]) => ({ title, format: getCell }));
  const table = createTable(columns, { width: undefined, bold: (text) => text });
  if (rows.length > 0) for (const line of table.render(rows)) await session.out.line(line);
}

type ServiceLetter = StoredDeadLetter['letter'] & { time: string; service: string; retried_at?: string };

/** Gives each letter a paragraph, because a table would truncate the detail that users are looking for. */
async function printLetterDetails({ out }: Session, letters: readonly ServiceLetter[]): Promise<void> {
  for (const { time, service, reason, detail, audit_id, seq, payload_b64, retried_at } of letters) {
    const fields = {
      event: `${extractAttribute(payload_b64, 'type')} from ${service}`,
      reason: detail ? `${reason}: ${detail}` : reason,
      failed: formatAgeAndTime(time),
      retried: formatAgeAndTime(retried_at),
      'event ID': extractAttribute(payload_b64, 'id'),
      number: seq > 0 ? String(seq) : undefined,
      'audit ID': audit_id,
    };
    await printRecordDescription(out, { fields });
    await out.line('');
  }
}

/** Extracts an attribute from a rejected payload, which may be truncated or may not be an event at all. */
function extractAttribute(payload: string, name: 'type' | 'id'): string {
  try {
    return String(JSON.parse(Buffer.from(payload, 'base64').toString())[name] ?? '-');
  } catch {
    return '-';
  }
}

/** Extracts the audit ID from a payload, which may be truncated, or may not be an event or even JSON. */
function extractAuditId(payload: string): string {
  const result = parseAuditEvent(Buffer.from(payload, 'base64'));
  return result.ok ? result.event.auditID : '-';
}

/**
 * Yields dead letters, oldest first.
 * @param sourceFilter limits them to one backend or service
 */
async function* readDeadLetters(
  session: Session,
  stream: 'AUDIT_DEAD' | 'EVENTS_DEAD',
  sourceFilter: string | undefined,
): AsyncGenerator<StoredDeadLetter> {
  await using inspector = await session.openInspector();
  let count = 0;
  for await (const entry of inspector.readDeadLetters(stream)) {
    if (sourceFilter !== undefined && entry.source !== sourceFilter) continue;
    count += 1;
    yield entry;
  }
  const suffix = stream === 'EVENTS_DEAD' ? ' from refused events or failed hooks' : '';
  if (count === 0) session.out.note(`there are no dead letters${suffix}`);
}
