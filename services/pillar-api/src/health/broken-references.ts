import {
  collectionEnv,
  type Effects,
  LOOKUP_COLLECTION_SUFFIX,
  MERGE_OPTIONS_PILLAR,
  minionEnv,
} from '@colonnade/contracts';
import {
  type ChangeKey,
  type Clock,
  type EstateStore,
  type EstateView,
  type PillarRecord,
  splitMinionKey,
} from '@colonnade/estate-store';
import { buildBrokenReferencesFinding, type HealthFinding } from '@colonnade/health';
import { coalesceCalls } from '@colonnade/service-kit';
import { readMinionKeysOfMasters } from '../effects/affected-minions.ts';
import { type BeforeAfter, mapBeforeAfter } from '../effects/before-after.ts';
import { describeBrokenReferences } from '../effects/describe.ts';
import { findBrokenReferences } from '../effects/effects.ts';
import { collectSharedScopes, readEstateDiff } from '../effects/estate-diff.ts';
import { hasOutlines, type ReferenceCache } from '../effects/reference-cache.ts';
import { type ReferenceGraph, toSharedName } from '../effects/reference-graph.ts';
import type { CollectionsAndEnvs } from '../effects/simulate-mutations.ts';
import { batchKeys } from '../estate/key-batches.ts';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';

type ReferenceSnapshot = {
  clock: Clock;
  fleet: CollectionsAndEnvs;
  /** The pillars of `base` and of the masters' environments and lookup secrets, which can reach every minion. */
  roots: ReadonlyMap<string, readonly Version[]>;
  /** The scopes of the minions with a broken reference. */
  broken: readonly string[];
  findings: HealthFinding[];
};
type Version = Pick<PillarRecord, 'pid' | 'name' | 'tick'>;

/**
 * Finds the minions with broken references. After a change, it checks only the minions that the change can affect, and
 * those that were broken before. Concurrent callers share the work.
 */
export function createBrokenReferenceCheck(
  store: EstateStore,
  references: ReferenceCache,
): () => Promise<HealthFinding[]> {
  let last: ReferenceSnapshot | undefined;
  const examine = async (previous: ReferenceSnapshot | undefined): Promise<ReferenceSnapshot> => {
    const { clock, changed } = await readClockAndChangedKeys(store, previous?.clock);
    const keys =
      changed === 'all' ? undefined : changed.filter((key) => !/^(?:scope:)?task(?:_tpl)?:/u.test(key));
    if (previous !== undefined && keys?.length === 0) return { ...previous, clock };
    await using view = await store.openView();
    const estate = await readEstateDiff(view, []);
    const [fleet] = estate.fleets;
    const isPartial = previous !== undefined && keys !== undefined;
    const changedScopes = new Set((keys ?? []).flatMap(toChangedScopes));
    // Lookup secrets can number thousands, so they are read again only after a change.
    const secretScopes = listSecretScopes(fleet);
    const areKeysComplete = isPartial && view.clock.tick === clock.tick;
    const keptRoots = [...(areKeysComplete ? previous.roots : [])].filter(
      ([scope]) => secretScopes.has(scope) && !changedScopes.has(scope),
    );
    const unread = collectSharedScopes(estate.fleets, []).union(secretScopes).difference(new Map(keptRoots));
    const roots = new Map([...keptRoots, ...(await readRoots(view, unread))]);
    const graph = await references();
    // Compare every root that was read, because the view may include a write that is newer than the keys.
    const scopes = [
      ...[...changedScopes].filter((scope) => !roots.has(scope) || !previous?.roots.has(scope)),
      ...[...unread].filter((scope) =>
        canBreakReferences(graph, previous?.roots.get(scope) ?? [], roots.get(scope) ?? []),
      ),
      ...(isPartial ? await findRearrangedScopes(view, previous.fleet, fleet) : []),
    ];
    const broken: string[] = [];
    const effects = await findBrokenReferences(view, estate, graph, {
      within: isPartial ? [...previous.broken, ...scopes] : undefined,
      onBroken: (scope) => broken.push(scope),
    });
    return { clock, fleet, roots, broken, findings: toFindings(effects, broken) };
  };
  return coalesceCalls(async () => {
    if (!(await hasOutlines(store))) return [];
    last = await examine(last);
    return last.findings;
  });
}

function listSecretScopes({ envs, collections }: CollectionsAndEnvs): Set<string> {
  const found = [...envs.keys()].flatMap(
    (master) => collections.get(master + LOOKUP_COLLECTION_SUFFIX) ?? [],
  );
  return new Set(found.map(({ id, owner }) => collectionEnv(id, owner)));
}

async function readRoots(view: EstateView, scopes: Iterable<string>): Promise<ReferenceSnapshot['roots']> {
  const roots = new Map(Array.from(scopes, (scope): [string, Version[]] => [scope, []]));
  for await (const pillarenv of batchKeys(scopes))
    for (const { pillarenv: scope, pid, name, tick } of await view.pickPillars({ pillarenv }))
      roots.get(scope)?.push({ pid, name, tick });
  return roots;
}

/** Whether a scope has changed in a pillar that takes part in a reference. */
function canBreakReferences(
  { targets, referrers }: ReferenceGraph,
  ...sides: BeforeAfter<readonly Version[]>
): boolean {
  const takesPart = (name: string) =>
    name === MERGE_OPTIONS_PILLAR || targets.has(name) || referrers.has(name);
  const [before, after] = mapBeforeAfter(sides, (versions) =>
    versions
      .filter(({ name }) => takesPart(name) || takesPart(toSharedName(name)))
      .map(({ pid, tick }) => `${pid}@${tick}`)
      .sort()
      .join(),
  );
  return before !== after;
}

/** Returns the scopes of the collections and minions that have other scopes than before, despite the same memberships. */
async function findRearrangedScopes(
  view: EstateView,
  before: CollectionsAndEnvs,
  after: CollectionsAndEnvs,
): Promise<string[]> {
  const masters = [...before.envs].flatMap(([id, envs]) =>
    envs.join() === (after.envs.get(id) ?? envs).join() ? [] : id,
  );
  const collections = before.collections === after.collections ? [] : [...after.collections.values()];
  const moved = collections.filter((current) => {
    const { parentId, owner } = before.collections.get(current.id) ?? current;
    return parentId !== current.parentId || owner !== current.owner;
  });
  return [
    ...moved.map(({ id, owner }) => collectionEnv(id, owner)),
    ...(await readMinionKeysOfMasters(view, masters)).map(toMinionScope),
  ];
}

/** Returns the scope of a changed pillar, minion or inventory. `findRearrangedScopes` covers the other keys. */
function toChangedScopes(key: ChangeKey): string[] {
  const kind = key.slice(0, key.indexOf(':'));
  const rest = key.slice(key.indexOf(':') + 1);
  if (kind !== 'minion' && kind !== 'inventory') return kind === 'scope' ? [rest] : [];
  return [toMinionScope(rest)];
}

function toMinionScope(key: string): string {
  const { master, id } = splitMinionKey(key);
  return minionEnv(id, master);
}

function toFindings({ affected, broken }: Effects, scopes: readonly string[]): HealthFinding[] {
  return broken.length === 0
    ? []
    : [buildBrokenReferencesFinding(affected, describeBrokenReferences(broken), scopes)];
}
