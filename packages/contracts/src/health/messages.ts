import type { HealthProblem } from '../http/overview.ts';
import { FREE_SPACE_ADVICE } from './flows.ts';

/** The advice that `health`, `status` and `doctor` give when NATS cannot store messages. */
export const RESTART_NATS_ADVICE = `Its disk is or was full. ${FREE_SPACE_ADVICE}: "systemctl restart colonnade-nats".`;

export const REPLACE_CA_DOCS_LINK = 'docs/operate/routine.md#replace-the-ca';

/** Returns advice on enlarging a stream, for each kind of installation. */
export function getStreamCapacityAdvice(stream: 'events' | 'service_events' | 'audit'): string {
  const setting = `${stream.toUpperCase()}_MAX_MIB for "colonnade start" or "node lib/provision.cjs streams"`;
  return `For more space, raise ${setting}, or streams.${stream}_mib in colonnade.yaml.`;
}

/** Formats a problem as one line. */
export function describeHealthProblem({
  title,
  detail,
  unknown,
}: Pick<HealthProblem, 'title' | 'detail' | 'unknown'>): string {
  return `${title}. ${detail}${unknown ? ` Until then, these checks are unknown: ${unknown.join(', ')}.` : ''}`;
}
