// Reads what a few lookups need from the scopes of many minions.
import { minionEnv, type Place } from '@colonnade/contracts';
import type { EstateView } from '@colonnade/estate-store';
import { AUTO_ENV, resolveScopes } from '@colonnade/merge';
import type { ComparedMinion } from './affected-minions.ts';
import { type BeforeAfter, mapBeforeAfter } from './before-after.ts';
import { collectSharedScopes, createScopeReader, type RecordDiff } from './estate-diff.ts';
import type { ScopePillars } from './merging.ts';
import { createCollectionFilter } from './minion-groups.ts';

/** The inputs of a lookup, before and after a change. Minions for which it is the same share the object. */
export type LookupContext = {
  scopes: BeforeAfter<readonly ScopePillars[]>;
  masterEnvs: BeforeAfter<readonly string[]>;
};

/** `shared` leaves out the minion's own scope, and is the same as `context` if that has none of the names. */
type MinionLookupContext = { member: ComparedMinion; context: LookupContext; shared: LookupContext };

/** @param canRead other pillars are left out, so that the result tells the caller nothing about them */
export function createLookupScopeReader(
  view: EstateView,
  { fleets, pillars }: RecordDiff,
  names: ReadonlySet<string>,
  canRead: (place: Place) => boolean = () => true,
): (page: readonly ComparedMinion[]) => Promise<MinionLookupContext[]> {
  const readAll = createScopeReader(view, names, pillars);
  const read = async (scopes: readonly string[]) =>
    mapBeforeAfter(await readAll(scopes), (side) =>
      [...side].flatMap(([scope, records]) => {
        const readable: ScopePillars = new Map([...records].filter(([, record]) => canRead(record)));
        return readable.size === 0 ? [] : [[scope, readable] as const];
      }),
    );
  const loaded = new Set<string>();
  const sharedScopes = [new Map<string, ScopePillars>(), new Map<string, ScopePillars>()] as const;
  const byMemberships = new Map<string, LookupContext>();
  const byScopes = new Map<string, LookupContext>();

  const addsLayers = mapBeforeAfter(fleets, ({ tree }, i) =>
    createCollectionFilter(tree, (scope) => sharedScopes[i].has(scope)),
  );

  function findShared(
    masters: BeforeAfter<string>,
    collections: ComparedMinion['collections'],
  ): LookupContext {
    const names = mapBeforeAfter(fleets, ({ tree }, i) => {
      const minion = { master: masters[i], id: '', collections: collections[i] };
      return resolveScopes(AUTO_ENV, minion, tree).scopes.filter((scope) => sharedScopes[i].has(scope));
    });
    const masterEnvs = mapBeforeAfter(fleets, ({ envs }, i) => envs.get(masters[i]) ?? []);
    return byScopes.getOrInsertComputed(JSON.stringify([names, masterEnvs]), () => ({
      scopes: mapBeforeAfter(names, (side, i) => side.flatMap((scope) => sharedScopes[i].get(scope) ?? [])),
      masterEnvs,
    }));
  }

  return async (page) => {
    const ids = page.flatMap(({ collections }) => collections.flat());
    const unread = [...collectSharedScopes(fleets, ids).difference(loaded)];
    for (const scope of unread) loaded.add(scope);
    for (const [i, side] of (await read(unread)).entries())
      for (const [scope, records] of side) sharedScopes[i]?.set(scope, records);
    const ownNames = new Set(page.flatMap(listOwnScopes));
    const ownScopes = mapBeforeAfter(await read([...ownNames]), (side) => new Map(side));
    return page.map((member) => {
      const masters = mapBeforeAfter(getIdentities(member), ({ master }) => master);
      const collections = mapBeforeAfter(member.collections, (side, i) => side.filter(addsLayers[i]));
      const key = [...masters, ...collections].join(';');
      const shared = byMemberships.getOrInsertComputed(key, () => findShared(masters, collections));
      const own = mapBeforeAfter(listOwnScopes(member), (scope, i) => ownScopes[i].get(scope));
      if (own.every((scope) => scope === undefined)) return { member, shared, context: shared };
      const scopes = mapBeforeAfter(shared.scopes, (side, i) => side.concat(own[i] ?? []));
      return { member, shared, context: { ...shared, scopes } };
    });
  };
}

/** The sides have different names only for a minion that is renamed or moved. */
function getIdentities({ minion, stored = minion }: ComparedMinion): BeforeAfter<ComparedMinion['minion']> {
  return [stored, minion];
}

function listOwnScopes(member: ComparedMinion): BeforeAfter<string> {
  return mapBeforeAfter(getIdentities(member), ({ id, master }) => minionEnv(id, master));
}
