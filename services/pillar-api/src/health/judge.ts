import type { ConsumerLag, StreamFill } from '@colonnade/bus';
import {
  AUDIT_STREAM,
  type HealthProblem,
  type HealthReport,
  LIMITS,
  OPTIONAL_SERVICES,
  plural,
  SERVICES,
} from '@colonnade/contracts';

const DAY_MS = 86_400_000;
const FULL_SHARE = 0.7;

/** A problem for each service that every installation needs and that did not answer. */
export function judgeServices(running: readonly { name: string }[]): HealthProblem[] {
  return [...SERVICES.difference(OPTIONAL_SERVICES)]
    .filter((service) => !running.some(({ name }) => name === service))
    .map((service) => ({
      kind: 'service',
      urgency: 'now',
      title: `${service} does not answer`,
      detail: 'Start it, or look in its log for why it cannot reach NATS.',
    }));
}

/** A problem for each reader that is far behind, and for a filling audit stream, which refuses changes when full. */
export function judgeStreams(
  streams: readonly Pick<StreamFill, 'name' | 'bytes' | 'maxBytes'>[],
  readers: readonly Pick<ConsumerLag, 'stream' | 'name' | 'pending'>[],
): HealthProblem[] {
  const filling = streams
    .filter(
      ({ name, bytes, maxBytes }) => name === AUDIT_STREAM && maxBytes > 0 && bytes >= FULL_SHARE * maxBytes,
    )
    .map(({ name, bytes, maxBytes }) => ({
      title: `The stream ${name} is ${Math.floor((100 * bytes) / maxBytes)} % full`,
      detail: 'When it is full, changes are refused. Look in the log of audit-sink.',
    }));
  const behind = readers
    .filter(({ pending }) => pending >= LIMITS.healthBacklog)
    .map(({ stream, name, pending }) => ({
      title: `${pending} messages of ${stream} wait for ${name}`,
      detail: 'The reader is slow or stopped. Look in the log of its service.',
    }));
  return [...filling, ...behind].map((told) => ({ kind: 'stream', urgency: 'soon', ...told }));
}

const REMEDY = {
  certificate: 'Put a newer certificate into its source Secret.',
  token: '"colonnade token list" shows its user. Create a new token for that user.',
};

/** A problem for each certificate or token that ends soon, or has ended. */
export function judgeEnds(ends: HealthReport['ends'], nowMs: number): HealthProblem[] {
  return ends.flatMap(({ kind, name, at }) => {
    const leftMs = Date.parse(at) - nowMs;
    if (leftMs > LIMITS.healthWarningMs) return [];
    const days = Math.ceil(leftMs / DAY_MS);
    const when = days <= 0 ? 'has ended' : `ends within ${plural(days, 'a day', `${days} days`)}`;
    return [
      {
        kind,
        urgency: days <= 0 ? 'now' : 'soon',
        title: `The ${kind} ${name} ${when}`,
        detail: REMEDY[kind],
      },
    ];
  });
}
