// A new secret often has the very value that a closed proposal or a deleted pillar showed in its place.
import type { EstateStore, PillarRecord, PillarVersion } from '@colonnade/estate-store';
import { iterateRows } from '../estate/estate.ts';
import { iterateProposals } from '../estate/stored-proposals.ts';
import { digestPlace, digestPlainPlaces } from '../secrets/plain-places.ts';
import { listPillarSecrets } from './secrets.ts';
import type { AuditedReveal } from './trace.ts';

/** For the digest of each place, the ticks at which a plain value was shown there. */
type PlainShowings = ReadonlyMap<string, readonly number[]>;
type Store = Pick<EstateStore, 'listProposals' | 'listDeleted' | 'listVersions' | 'pickPillars'>;

export type PlainValueTracer = {
  /** Traces a pillar along with what proposals have shown in its place. */
  traceHistory(versions: readonly PillarVersion[]): Promise<void>;
  /** Traces the secrets that have taken the place of these deleted pillars' plain values. */
  traceSuccessors(deleted: readonly PillarVersion[]): Promise<void>;
  /** Does the same for a secret that has since been renamed or moved, which `traceSuccessors` can't find. */
  traceFormerPlaces(pillar: PillarRecord, versions: readonly PillarVersion[]): Promise<void>;
};

/**
 * The proposals, and the deleted pillars of each name, are read at most once.
 * @param trace receives a pillar's history, with the secrets that were shown as reveals
 */
export function createPlainValueTracer(
  store: Store,
  trace: (versions: readonly PillarVersion[], reveals: readonly AuditedReveal[]) => Promise<void>,
): PlainValueTracer {
  let proposalShowings: PlainShowings | undefined;
  const deletedByName = new Map<string, Promise<Map<string, PillarVersion[]>>>();
  const traceSuccessor = async (versions: readonly PillarVersion[], deleted: PillarVersion) => {
    const showings = listDeletedShowings(await store.listVersions(deleted.pid));
    await trace(versions, findShownSecrets(versions, showings));
  };
  return {
    async traceHistory(versions) {
      proposalShowings ??= await readProposalShowings(store);
      await trace(versions, findShownSecrets(versions, proposalShowings));
    },
    async traceSuccessors(deleted) {
      if (deleted.length === 0) return;
      const pillarenv = [...new Set(deleted.map((pillar) => pillar.pillarenv))];
      const name = [...new Set(deleted.map((pillar) => pillar.name))];
      for (const secret of await store.pickPillars({ pillarenv, name, isSecret: true }))
        for (const old of deleted)
          if (isSamePlace(old, secret)) await traceSuccessor(await store.listVersions(secret.pid), old);
    },
    async traceFormerPlaces(pillar, versions) {
      const former = versions.filter((version) => !isSamePlace(version, pillar));
      for (const [name, places] of Map.groupBy(former, (version) => version.name)) {
        const deletedByEnv = await deletedByName.getOrInsertComputed(name, () =>
          readDeletedByEnv(store, name),
        );
        for (const pillarenv of new Set(places.map((place) => place.pillarenv)))
          for (const old of deletedByEnv.get(pillarenv) ?? []) await traceSuccessor(versions, old);
      }
    },
  };
}

async function readDeletedByEnv(store: Store, name: string): Promise<Map<string, PillarVersion[]>> {
  const deleted = await Array.fromAsync(iterateRows((page) => store.listDeleted({ name }, page)));
  return Map.groupBy(deleted, ({ pillarenv }) => pillarenv);
}

function isSamePlace(a: PillarRecord, b: PillarRecord): boolean {
  return a.pillarenv === b.pillarenv && a.name === b.name;
}

async function readProposalShowings(store: Store): Promise<PlainShowings> {
  const showings = new Map<string, number[]>();
  for await (const { plainPlaces = [], since = 0 } of iterateProposals(store))
    for (const digest of plainPlaces) showings.getOrInsert(digest, []).push(since);
  return showings;
}

/** @param versions those of a deleted pillar, oldest first */
function listDeletedShowings(versions: readonly PillarVersion[]): PlainShowings {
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
function findShownSecrets(versions: readonly PillarVersion[], showings: PlainShowings): AuditedReveal[] {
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
