// Works out which scopes give a minion a pillar. Overrides don't matter here, because a minion can request any one of
// its scopes separately and see the value that was overridden.
import { setImmediate } from 'node:timers/promises';
import { isLookupSecret, minionEnv, readOutline } from '@colonnade/contracts';
import { type EstateStore, isLiveTask, type PillarRecord } from '@colonnade/estate-store';
import { listMarkerReferences, listMarkers } from '@colonnade/value/outline';
import type { ReferenceCache } from '../effects/reference-cache.ts';
import { findReachableNames } from '../effects/reference-graph.ts';
import { iterateRows } from '../estate/estate.ts';
import { listPillarSecrets } from '../exposure/secrets.ts';
import { isSecretReference } from '../pipeline/checks/secret-placement.ts';

/** Names a set of minions: those of a plain environment, the members of a collection, or a single minion. */
export type Audience = `env ${string}` | `collection ${string}` | `minion ${string}`;

/** The pillar itself, or one that refers to it, directly or through others. */
type Carrier = {
  pillar: Omit<PillarRecord, 'value'>;
  targets: readonly string[];
  /** Undefined for a hidden pillar, which only passes the value on. */
  way: 'pillar' | 'lookup' | undefined;
};

/** `through` is the pillar that the minion gets or looks up. */
export type Delivery = { way: 'pillar' | 'lookup'; through: Carrier['pillar'] };

export type DeliveryIndex = {
  /** The audiences of the pillar, and of those that refer to it. */
  all: ReadonlySet<Audience>;
  /** Returns the ways in which a minion in these audiences obtains the pillar: at most one of each kind. */
  find(audiences: Iterable<Audience>): Delivery[];
};

type Deps = { store: Pick<EstateStore, 'getTask' | 'listOutlines'>; references: ReferenceCache };

export async function readDeliveryIndex(deps: Deps, pillar: PillarRecord): Promise<DeliveryIndex> {
  const origin = toCarrier(pillar, []);
  const byAudience = new Map<Audience, Carrier[]>();
  for (const audience of await listAudiences(deps.store, pillar)) byAudience.set(audience, [origin]);
  // References add no readers to a visible pillar, because they resolve only for minions that already get it.
  for (const carrier of origin.way === 'pillar' ? [] : await readReferrers(deps, pillar))
    for (const audience of await listAudiences(deps.store, carrier.pillar)) {
      if (!byAudience.has(audience)) byAudience.set(audience, []);
      byAudience.get(audience)?.push(carrier);
    }
  return {
    all: new Set(byAudience.keys()),
    find(audiences) {
      const carriers = new Set([...audiences].flatMap((audience) => byAudience.get(audience) ?? []));
      if (!carriers.has(origin)) return [];
      const chain = new Set([origin]);
      const names = new Set([pillar.name]);
      // Iterating over a Set also visits the items added along the way.
      for (const name of names)
        for (const carrier of carriers)
          if (carrier.targets.includes(name)) {
            chain.add(carrier);
            names.add(carrier.pillar.name);
          }
      return (['pillar', 'lookup'] as const).flatMap((way) => {
        const through = [...chain].find((carrier) => carrier.way === way)?.pillar;
        return through === undefined ? [] : [{ way, through }];
      });
    },
  };
}

/** Whether a pillar has encrypted content of its own. One with only references is stored as a secret too. */
export function holdsSecret(pillar: PillarRecord): boolean {
  return listPillarSecrets(pillar).length > 0;
}

/** Lists the names that a pillar refers to. Only a secret reference can deliver a secret. */
export function listReferencedNames({ value }: PillarRecord, onlySecrets: boolean): string[] {
  const markers = listMarkers(readOutline(value)?.value ?? null);
  const references = markers
    .filter((marker) => !onlySecrets || isSecretReference(marker))
    .flatMap(({ marker }) => listMarkerReferences(marker));
  return [...new Set(references.map(({ name }) => name))];
}

async function readReferrers({ store, references }: Deps, target: PillarRecord): Promise<Carrier[]> {
  const names = findReachableNames([await references()], 'referrers', [target.name]);
  if (names.size === 1) return [];
  const onlySecrets = holdsSecret(target);
  const outlines = iterateRows(async (page) => {
    await setImmediate();
    return await store.listOutlines(page);
  });
  const carriers: Carrier[] = [];
  for await (const pillar of outlines) {
    if (!names.has(pillar.name) || pillar.pid === target.pid) continue;
    const targets = listReferencedNames(pillar, onlySecrets).filter((name) => names.has(name));
    if (targets.length > 0) carriers.push(toCarrier(pillar, targets));
  }
  return carriers;
}

function toCarrier(record: PillarRecord, targets: readonly string[]): Carrier {
  const { value, ...pillar } = record;
  if (isLookupSecret(record)) return { pillar, targets, way: 'lookup' };
  const outline = readOutline(value);
  return { pillar, targets, way: outline?.hidden && !outline.generated ? undefined : 'pillar' };
}

async function listAudiences(
  store: Deps['store'],
  { tgtType, tgtId, pillarenv }: Carrier['pillar'],
): Promise<Audience[]> {
  switch (tgtType) {
    case 'root':
      return [`env ${pillarenv}`];
    case 'collection':
      return [`collection ${tgtId}`];
    case 'minion':
      return [`minion ${pillarenv}`];
    case 'task': {
      const task = await store.getTask(tgtId);
      // With PILLARENV_POLICY=trust, a minion can still request the environment of a task that has ended.
      if (task === undefined || !isLiveTask(task, Date.now())) return [`env ${pillarenv}`];
      return [
        ...task.minions.map(({ master, id }) => `minion ${minionEnv(id, master)}` as const),
        ...task.collections.map((id) => `collection ${id}` as const),
      ];
    }
    case 'task_tpl':
      return [];
  }
}
