// The server, the CLI and the console all combine the pages of a secret's recipients. This file also runs in the
// browser, so it imports no schemas.
import type { SecretRecipient } from '../http/exposure.ts';

const REASON_ORDER = ['wrote', 'revealed', 'merged', 'looked-up', 'scope'] as const;
const KIND_ORDER = ['user', 'service', 'task', 'master', 'minion'] as const;

/** Whether the recipient is known to have got the secret. Otherwise it only could have. */
export function hasReceivedSecret({ why }: Pick<SecretRecipient, 'why'>): boolean {
  return why.some((reason) => reason !== 'scope');
}

/** Returns one row for each recipient, or for each enrollment of a service. Those that only could have got it come last. */
export function mergeRecipients(rows: readonly SecretRecipient[]): SecretRecipient[] {
  const merged = [...Map.groupBy(rows, ({ kind, name }) => `${kind} ${name}`).values()].flatMap((group) => {
    const received = group.filter(hasReceivedSecret);
    const byEnrollment = Map.groupBy(received.length > 0 ? received : group, ({ enrollment }) => enrollment);
    const isDeleted = group.some(({ is_deleted }) => is_deleted);
    return Array.from(byEnrollment.values(), (same): SecretRecipient => {
      const newest = same.reduce((a, b) => (getTimeMs(b) > getTimeMs(a) ? b : a));
      const why = REASON_ORDER.filter((reason) => same.some((row) => row.why.includes(reason)));
      return { ...newest, why, ...(isDeleted && { is_deleted: true }) };
    });
  });
  return merged.sort(
    (a, b) =>
      Number(hasReceivedSecret(b)) - Number(hasReceivedSecret(a)) ||
      KIND_ORDER.indexOf(a.kind) - KIND_ORDER.indexOf(b.kind) ||
      (a.name === b.name ? getTimeMs(b) - getTimeMs(a) : a.name < b.name ? -1 : 1),
  );
}

function getTimeMs({ last_at }: SecretRecipient): number {
  return last_at === undefined ? 0 : Date.parse(last_at);
}
