// A proposal can bring back secrets from a time when the pillar belonged to someone else.
import type { EstateStore, PillarDraft, PillarVersion } from '@colonnade/estate-store';
import { listSecretIds } from '../git/past-secrets.ts';

type ProposedWrite = { after: PillarDraft; since: number; isRestore: boolean };

/**
 * Finds the versions that a proposed pillar takes its secrets from. A restore encrypts a whole secret again if the
 * pillar has moved, so any secret version may be its source.
 * @returns undefined if retention may have removed a source
 */
export async function findSecretSources(
  store: Pick<EstateStore, 'listVersions'>,
  { after, since, isRestore }: ProposedWrite,
): Promise<PillarVersion[] | undefined> {
  const versions = (await store.listVersions(after.pid)).filter(({ tick }) => tick <= since);
  const secretVersions = versions.filter(({ isSecret }) => isSecret);
  const newestById = new Map(
    secretVersions.flatMap((version) => listSecretIds(version).map((id) => [id, version] as const)),
  );
  const sources = listSecretIds(after).map((id) => newestById.get(id));
  if (!isRestore || !sources.includes(undefined))
    return [...new Set(sources)].filter((source) => source !== undefined);
  return versions[0]?.op === 'create' ? secretVersions : undefined;
}
