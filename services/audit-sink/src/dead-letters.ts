import { formatMicroTime } from '@colonnade/audit';
import { parseAuditMessage } from '@colonnade/audit-log';
import type { Bus, Delivery } from '@colonnade/bus';
import {
  type AuditBackend,
  type AuditGap,
  auditDeadSubject,
  auditSubject,
  buildGapEvent,
  type DeadLetter,
  type DeadLetterReason,
  encode,
  LIMITS,
  startCall,
  zAuditEvent,
  zDeadLetter,
} from '@colonnade/contracts';
import type { Telemetry } from './telemetry.ts';

/**
 * Stores a message that a backend can never accept.
 * @throws ColonnadeError `bus_unavailable` if it was not stored
 */
export type PublishDeadLetter = (
  delivery: Delivery,
  details: {
    reason: DeadLetterReason;
    detail: string;
    /**
     * The creation time of the AUDIT stream. Combined with the sequence number, it gives a dead letter the same ID on
     * every attempt.
     */
    stream: string;
    /** The event's index within its message. */
    index: number;
  },
) => Promise<void>;

const BUDGET_MS = 5000;

/**
 * Stores a dead letter with as much of its payload as fits. The message ID is the same on every attempt, because the
 * letter is stored again if the process dies before acknowledging the original.
 * @param backend the backend that could not accept the message
 * @throws ColonnadeError `bus_unavailable` if the letter was not stored
 */
export async function storeDeadLetter(
  bus: Pick<Bus, 'publishDurable'>,
  backend: Parameters<typeof auditDeadSubject>[0],
  { msgId, payload, ...fields }: Omit<DeadLetter, 'payload_b64'> & { msgId: string; payload: Uint8Array },
  call = startCall(BUDGET_MS),
): Promise<void> {
  const payload_b64 = Buffer.from(payload.subarray(0, LIMITS.auditDeadPayloadBytes)).toString('base64');
  const letter = encode(zDeadLetter, { ...fields, payload_b64 });
  await bus.publishDurable(
    { subject: auditDeadSubject(backend), msgId, payload: letter, allowDuplicate: true },
    call,
  );
}

export function createDeadLetterPublisher(
  bus: Bus,
  backend: AuditBackend,
  telemetry: Telemetry,
): PublishDeadLetter {
  return async ({ seq, subject, payload }, { reason, detail, stream, index }) => {
    const maxBytes = LIMITS.auditDeadPayloadBytes;
    const fullDetail = payload.length <= maxBytes ? detail : `${detail}; cut at ${maxBytes} bytes`;
    const msgId = `${backend}:${stream}:${seq}:${index}`;
    await storeDeadLetter(bus, backend, { reason, detail: fullDetail, seq, subject, msgId, payload });
    telemetry.deadLetter(backend, seq, reason, detail);
  };
}

/**
 * Creates a function that records which messages a backend skipped, and resolves once that is stored. The gap records
 * go to AUDIT, so that both the file and the webhook get them, or to the dead letters if AUDIT is full.
 * @throws ColonnadeError `bus_unavailable`: the gap was not recorded anywhere, so nothing may be skipped
 */
export function createGapRecorder(bus: Bus, backend: AuditBackend, telemetry: Telemetry) {
  return async (skipped: readonly Delivery[], stream: string): Promise<void> => {
    const counts = skipped.map(({ seq, payload }) => ({ seq, count: parseAuditMessage(payload).length }));
    for (const { from, to, count } of groupConsecutiveRuns(counts)) {
      const gap: AuditGap = { backend, reason: 'backlog_limit', from, to, count };
      await storeGap(bus, gap, stream);
      telemetry.gapWritten(gap);
    }
  };
}

type Run = { from: number; to: number; count: number };

/**
 * Groups messages into runs of consecutive sequence numbers, one for each gap record. Redelivered messages can break up
 * a run.
 */
export function groupConsecutiveRuns(messages: readonly { seq: number; count: number }[]): Run[] {
  const runs: Run[] = [];
  for (const { seq, count } of messages) {
    const last = runs.at(-1);
    if (last === undefined || seq !== last.to + 1) runs.push({ from: seq, to: seq, count });
    else {
      last.to = seq;
      last.count += count;
    }
  }
  return runs;
}

async function storeGap(bus: Bus, gap: AuditGap, stream: string): Promise<void> {
  const { backend, from, to } = gap;
  const event = encode(zAuditEvent, buildGapEvent(gap, stream, formatMicroTime()));
  const msgId = `gap:${backend}:${stream}:${from}:${to}`;
  const subject = auditSubject('audit-sink');
  try {
    const message = { subject, msgId, payload: event, allowDuplicate: true };
    await bus.publishDurable(message, startCall(BUDGET_MS));
  } catch {
    const letter = { reason: 'gap', detail: `${from}-${to}`, seq: to, subject } as const;
    await storeDeadLetter(bus, backend, { ...letter, msgId, payload: event });
  }
}
