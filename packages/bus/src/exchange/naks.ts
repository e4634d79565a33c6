import { LIMITS } from '@colonnade/contracts';
import type { NatsConnection } from '@nats-io/transport-node';
import type { BusLogger } from '../logger.ts';
import { MAPPED_ACK_SUBJECT } from './config.ts';

type AnsweredInbox = {
  delay(receipts: readonly string[], delayMs: number): Promise<void>;
  reject(receipt: string, rejection: { reason: string }): Promise<boolean>;
};

export type NakDeps = {
  logger: BusLogger;
  /** Told of each event that a NATS client turns into a dead letter, or drops with `term`. */
  onGivenUp?: (service: string, how: 'rejected' | 'terminated') => void;
};

const UNIT_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};

/**
 * Carries out each delayed `nak`, because `MAPPED_ACK_SUBJECT` makes the server ignore every `nak`. If no pillar-api is
 * running, the event waits for its normal retry delay instead.
 */
export function serveNaks(
  connection: NatsConnection,
  getInbox: (service: string) => AnsweredInbox,
  { logger, onGivenUp }: NakDeps,
): void {
  const handle = async (subject: string, answer: string): Promise<void> => {
    const [, , , service = '', attempt, seq, , delivery = ''] = subject.split('.');
    if (answer.startsWith('+TERM')) return onGivenUp?.(service, 'terminated');
    const delayMs = parseNakDelayMs(answer);
    // With a delivery number of 0, the message would loop back here forever.
    if (!(delayMs > 0 && /^[1-9]/u.test(delivery))) return;
    const receipt = `${attempt}.${seq}.${delivery}.0.0`;
    const inbox = getInbox(service);
    if (delayMs <= LIMITS.rejectingNakMs) await inbox.delay([receipt], Math.ceil(delayMs));
    else if (await inbox.reject(receipt, { reason: 'rejected' })) onGivenUp?.(service, 'rejected');
  };
  connection.subscribe(MAPPED_ACK_SUBJECT, {
    queue: 'pillar-api',
    callback(error, message) {
      if (error !== null || connection.isClosed()) return;
      handle(message.subject, message.string()).catch((err: unknown) =>
        logger.warn({ err }, 'a nak was not carried out, so its event waits for the usual delay'),
      );
    },
  });
}

/** Accepts both of the server's forms, `-NAK {"delay": NANOSECONDS}` and `-NAK 1m30s`. Anything else gives 0. */
function parseNakDelayMs(answer: string): number {
  if (!answer.startsWith('-NAK') || answer.length > 100) return 0;
  const nanoseconds = /"delay"\s*:\s*(\d+)/u.exec(answer)?.[1];
  if (nanoseconds !== undefined) return Number(nanoseconds) / 1e6;
  const parts = answer.matchAll(/([\d.]+)([nuµm]?s|m|h)/gu);
  return parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (UNIT_MS[unit] ?? 0), 0);
}
