import type { Clock } from '../records/bookkeeping.ts';
import { type CredentialUsageRow, credentialUsageKey } from '../records/reports.ts';
import type { RowStore } from '../records/rows.ts';

type Holder = { master: string } | { service: string };

/** Everything that is known about a token or an enrollment. It replaces the previous evidence. */
export type CredentialUsageUpdate = Holder & { id: string } & Pick<
    CredentialUsageRow,
    'kind' | 'expiresAtMs' | 'usedAtMs'
  >;

/** Ignores IDs that their holder doesn't list, because nothing would ever remove their rows. */
export async function recordCredentialUsage(
  rows: RowStore,
  {
    clock: { incarnation },
    credentials = [],
  }: { clock: Clock; credentials?: readonly CredentialUsageUpdate[] },
): Promise<void> {
  for (const credential of credentials) {
    const { id, kind, expiresAtMs, usedAtMs } = credential;
    const listedIds =
      'master' in credential
        ? (await rows.get('masters', credential.master))?.tokenIds
        : (await rows.get('services', credential.service))?.enrolmentIds;
    if (listedIds?.includes(id))
      await rows.put('reports', { id: credentialUsageKey(id), incarnation, kind, expiresAtMs, usedAtMs });
  }
}

/** Removes the evidence about the IDs that a master or a service no longer lists. */
export async function pruneCredentialUsage(
  rows: RowStore,
  before: readonly string[] = [],
  after: readonly string[] = [],
): Promise<void> {
  for (const id of before) if (!after.includes(id)) await rows.delete('reports', credentialUsageKey(id));
}
