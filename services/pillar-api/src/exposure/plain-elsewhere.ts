// A new secret often has the very value that a closed proposal or a deleted pillar showed in its place.
import type { EstateStore, PillarVersion } from '@colonnade/estate-store';
import { iterateProposals } from '../estate/stored-proposals.ts';
import { digestPlace, digestPlainPlaces } from '../secrets/plain-places.ts';
import { listPillarSecrets } from './secrets.ts';
import type { AuditedReveal } from './trace.ts';

/** For the digest of each place, the ticks at which a plain value was shown there. */
export type PlainShowings = ReadonlyMap<string, readonly number[]>;

export async function readProposalShowings(
  store: Pick<EstateStore, 'listProposals'>,
): Promise<PlainShowings> {
  const showings = new Map<string, number[]>();
  for await (const { plainPlaces = [], since = 0 } of iterateProposals(store))
    for (const digest of plainPlaces) showings.getOrInsert(digest, []).push(since);
  return showings;
}

/** @param versions those of a deleted pillar, oldest first */
export function listDeletedShowings(versions: readonly PillarVersion[]): PlainShowings {
  const deletion = versions.at(-1);
  if (deletion === undefined) return new Map();
  const { pillarenv, name, tick } = deletion;
  const digests = versions.some(({ purged, isSecret }) => purged && !isSecret)
    ? [digestPlace(deletion)]
    : digestPlainPlaces(versions.map((version) => ({ after: { ...version, pillarenv, name } })));
  return new Map(digests.map((digest) => [digest, [tick]]));
}

/**
 * Returns, as reveals, the first secret that a pillar had in each place since a plain value was shown there. It may have
 * moved on before it got the secret.
 */
export function findShownSecrets(
  versions: readonly PillarVersion[],
  showings: PlainShowings,
): AuditedReveal[] {
  if (showings.size === 0) return [];
  const reveals: AuditedReveal[] = [];
  const stays = new Map<string, { place: PillarVersion; untilTick: number }>();
  const matched = new Set<string>();
  for (const [i, version] of versions.entries()) {
    if (version.op === 'delete') continue;
    const untilTick = versions[i + 1]?.tick ?? Infinity;
    stays.set(digestPlace(version), { place: version, untilTick });
    for (const { field, ids } of listPillarSecrets(version).filter(({ isGenerated }) => !isGenerated))
      for (const [everyField, stay] of stays) {
        const digest = digestPlace(stay.place, field);
        const keys = [digest, everyField]
          .flatMap((key) => showings.get(key) ?? [])
          .flatMap((tick) => (tick < stay.untilTick ? `${digest} ${tick}` : []));
        if (keys.every((key) => matched.has(key))) continue;
        for (const key of keys) matched.add(key);
        const fields = ids.length === 0 ? undefined : ids;
        reveals.push({ atMs: version.updatedAtMs, clock: version.tick, fields, why: 'was-plain' });
      }
  }
  return reveals;
}
