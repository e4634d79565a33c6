import { isWholeSecret, type SecretRecipient } from '@colonnade/contracts';
import type { PillarVersion } from '@colonnade/estate-store';
import { GENERATOR_AUTHOR } from '../estate/pipeline-types.ts';
import { iterateProposals } from '../estate/stored-proposals.ts';
import { listSealedIds } from '../secrets/sealed-ids.ts';
import type { ProposalStore } from './proposal-exposure.ts';
import { listPillarSecrets } from './secrets.ts';
import { getCiphertext } from './trace.ts';

/** Lists the people who supplied one of a pillar's values. Generating, moving or restoring a value shows it to nobody. */
export async function listSecretAuthors(
  store: ProposalStore,
  versions: readonly PillarVersion[],
): Promise<SecretRecipient[]> {
  const authors: SecretRecipient[] = [];
  const add = (name: string, atMs: number) => {
    if (name !== GENERATOR_AUTHOR)
      authors.push({ kind: 'user', name, why: ['wrote'], last_at: new Date(atMs).toISOString() });
  };
  // A secret from a proposal is known to its author, and not to the person who applied the files.
  const sealedIds = new Set(versions.flatMap((version) => listSealedIds(version).map(({ id }) => id)));
  const offeredAtMs = new Map<string, number>();
  for await (const { author, sealed, createdAtMs } of iterateProposals(store))
    for (const { id } of sealed?.fields.filter((field) => sealedIds.has(field.id)) ?? []) {
      offeredAtMs.set(id, Math.min(createdAtMs, offeredAtMs.get(id) ?? Infinity));
      for (const { sub } of author.tokens) add(sub, createdAtMs);
    }
  const seen = new Set<string | undefined>();
  for (const [i, version] of versions.entries()) {
    const { op, updatedBy, updatedAtMs } = version;
    const isOffered = (id = '') => (offeredAtMs.get(id) ?? Infinity) <= updatedAtMs;
    const isWhole = isWholeSecret(version);
    const ids = isWhole
      ? [getCiphertext(version)]
      : listPillarSecrets(version).flatMap((secret) => (secret.isGenerated ? [] : secret.ids));
    const newIds = ids.filter((id) => !seen.has(id));
    for (const id of ids) seen.add(id);
    const isReadable = version.purged || !version.isSecret;
    const hasNewValue =
      isReadable || newIds.some((id) => !isOffered(isWhole ? listSealedIds(version)[0]?.id : id));
    if (hasNewValue && (op === 'create' || op === 'update')) add(updatedBy, updatedAtMs);
    // The oldest remaining version may still hold the original value.
    if (hasNewValue && i === 0 && op !== 'create') add(version.createdBy, version.createdAtMs);
  }
  return authors;
}
