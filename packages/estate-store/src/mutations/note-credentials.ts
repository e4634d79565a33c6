import { credentialKey, type ReportRow } from '../records/minion-states.ts';
import type { Rows } from '../records/rows.ts';
import type { Clock } from '../records/traces.ts';

/** Everything that is known about one of a master's token IDs. It replaces the previous note. */
export type CredentialNote = { master: string; id: string } & Pick<
  ReportRow,
  'kind' | 'expiresAtMs' | 'usedAtMs'
>;

/** Ignores IDs that their master doesn't list, because nothing would ever remove their rows. */
export async function noteCredentials(
  rows: Rows,
  { clock: { incarnation }, credentials = [] }: { clock: Clock; credentials?: readonly CredentialNote[] },
): Promise<void> {
  for (const { master, id, ...facts } of credentials) {
    const isListed = (await rows.get('masters', master))?.tokenIds.includes(id);
    if (isListed) await rows.put('reports', { id: credentialKey(id), incarnation, ...facts });
  }
}

/** Removes the notes about the IDs that a master no longer lists. */
export async function forgetCredentials(
  rows: Rows,
  before: readonly string[] = [],
  after: readonly string[] = [],
): Promise<void> {
  for (const id of before) if (!after.includes(id)) await rows.delete('reports', credentialKey(id));
}
