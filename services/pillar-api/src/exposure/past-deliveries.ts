// Decides whether some scopes delivered a secret at an earlier clock, without any I/O.
import {
  collectionEnv,
  getLookupName,
  type Lookup,
  parseEnv,
  parseLookupPillarName,
  readOutline,
  toLookupPillarName,
} from '@colonnade/contracts';
import type { PillarRecord, PillarVersion } from '@colonnade/estate-store';
import {
  listReferencedNames,
  listRequestableRecords,
  listSecretSourceNames,
  withReferencedRecords,
} from '@colonnade/merge';
import type { SecretHistory } from './secret-history.ts';

/** The effect of a set of scopes on the secret at one clock. */
export type PastDelivery = {
  /** Whether a merge has it, even if it is overridden. */
  isMerged: boolean;
  /** Whether the answer to this lookup has it. An overridden value counts, because mappings are merged. */
  isSentFor(lookup: Lookup): boolean;
  canBeLookedUp(masterEnvs: readonly string[]): boolean;
};

export type PastDeliveries = {
  /** The scopes that the secret itself was ever in. */
  ownScopes: ReadonlySet<string>;
  /** The scopes of the secret and the related pillars, with the ticks at which those changed, in ascending order. */
  ticksByScope: ReadonlyMap<string, readonly number[]>;
  /** Whether the secret or a pillar that refers to it was ever visible. */
  wasMergeable: boolean;
  /** The names under which a pillar tree could ever have got it. */
  lookupNames: ReadonlySet<string>;
  find(scopes: readonly string[], clock: number): PastDelivery;
};

/** A pillar during a range of ticks, which excludes `until`. */
type Placement = { pillar: PillarRecord; scope: string; from: number; until: number };

/** A collection's owner is part of its pillarenv, but not of every request for it. */
export function toScope(pillarenv: string): string {
  const env = parseEnv(pillarenv);
  return env.kind === 'collection' ? collectionEnv(env.collectionId) : pillarenv;
}

export function createPastDeliveries({ versions, referrers, namesakes }: SecretHistory): PastDeliveries {
  const own = listPlacements(versions);
  const carrying = [...own, ...referrers.flatMap(listPlacements)];
  const byScope = Map.groupBy([...carrying, ...namesakes.flatMap(listPlacements)], ({ scope }) => scope);
  const ticksByScope = new Map(
    Array.from(byScope, ([scope, placements]) => [
      scope,
      [...new Set(placements.flatMap(({ from, until }) => [from, until]))].sort((a, b) => a - b),
    ]),
  );
  const cache = new Map<string, PastDelivery>();
  return {
    ownScopes: new Set(own.map(({ scope }) => scope)),
    ticksByScope,
    wasMergeable: carrying.some(({ pillar }) => !readOutline(pillar.value)?.hidden),
    lookupNames: new Set(carrying.flatMap(({ pillar }) => getLookupName(pillar.name) ?? [])),
    find(allScopes, clock) {
      const scopes = [...new Set(allScopes.map(toScope))].filter((scope) => byScope.has(scope));
      const changes = scopes.map((scope) => ticksByScope.get(scope)?.findLast((tick) => tick <= clock));
      return cache.getOrInsertComputed(JSON.stringify([scopes, changes]), () => {
        const placements = scopes.flatMap((scope) => byScope.get(scope) ?? []);
        const current = placements.filter(({ from, until }) => from <= clock && clock < until);
        return evaluateDelivery(
          current.map(({ pillar }) => pillar),
          versions[0]?.pid,
        );
      });
    },
  };
}

/** Joins consecutive versions that are delivered in the same way. */
function listPlacements(versions: readonly PillarVersion[]): Placement[] {
  const placements: Placement[] = [];
  let previousKey: string | undefined;
  for (const [i, version] of versions.entries()) {
    // A purge leaves no outline, so the next version has to say whether the secret was hidden.
    const isUnknown = version.purged && version.isSecret;
    const { value } = (isUnknown && versions.slice(i).find(({ purged }) => !purged)) || version;
    const pillar = { ...version, value };
    const { name, pillarenv, isSecret, op, tick } = pillar;
    const key =
      op === 'delete'
        ? undefined
        : JSON.stringify([
            name,
            pillarenv,
            isSecret,
            readOutline(value)?.hidden,
            listReferencedNames(pillar),
            listSecretSourceNames(pillar),
          ]);
    // The oldest remaining version stands in for those that retention has removed.
    if (i === 0 && op !== 'create')
      placements.push({ pillar, scope: toScope(pillarenv), from: 0, until: tick });
    if (key === previousKey) continue;
    const last = placements.at(-1);
    if (last !== undefined) last.until = Math.min(last.until, tick);
    if (key !== undefined)
      placements.push({ pillar, scope: toScope(pillarenv), from: tick, until: Infinity });
    previousKey = key;
  }
  return placements;
}

function evaluateDelivery(records: readonly PillarRecord[], pid: string | undefined): PastDelivery {
  const secret = records.find((record) => record.pid === pid);
  if (secret === undefined) return { isMerged: false, isSentFor: () => false, canBeLookedUp: () => false };
  const byName = Map.groupBy(records, ({ name }) => name);
  const findByName = (name: string) => byName.get(name) ?? [];
  const listNames = secret.isSecret ? listSecretSourceNames : listReferencedNames;
  const listRoots = (way: string) =>
    listRequestableRecords(records).flatMap(([record, other]) => (other === way ? record : []));
  const createLayerFinder = (fileEnv: string | undefined) => (name: string) => {
    const target = parseLookupPillarName(name);
    const envName = target && toLookupPillarName({ name: target.name, env: target.env ?? fileEnv });
    if (envName === undefined || envName === name) return findByName(name);
    // A scope's value for the environment replaces its shared one.
    const scopes = new Set(findByName(envName).map(({ pillarenv }) => pillarenv));
    return [...findByName(envName), ...findByName(name).filter(({ pillarenv }) => !scopes.has(pillarenv))];
  };
  const isSent = (names: readonly string[], env: string | undefined) => {
    const findLayers = createLayerFinder(env);
    const layers = names.flatMap((name) => findLayers(toLookupPillarName({ name })));
    return withReferencedRecords(layers, findLayers, listNames).has(secret);
  };
  // A visible pillar with a lookup's name is merged into the answer too, but it counts as merged anyway.
  const lookupNames = [...new Set(listRoots('lookup').flatMap(({ name }) => getLookupName(name) ?? []))];
  const isSentByEnv = new Map<string | undefined, boolean>();
  return {
    isMerged: withReferencedRecords(listRoots('pillar'), findByName, listNames).has(secret),
    isSentFor: ({ name, env }) => isSent([name], env),
    canBeLookedUp: (masterEnvs) =>
      [undefined, ...masterEnvs].some((env) =>
        isSentByEnv.getOrInsertComputed(env, () => isSent(lookupNames, env)),
      ),
  };
}
