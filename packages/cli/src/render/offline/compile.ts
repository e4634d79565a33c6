import type { PillarRecord } from '@colonnade/estate-store';
import {
  assertMembershipsFit,
  buildMinionNameFacts,
  getInventoryGrains,
  limitRuleMemberships,
  listGrainPaths,
  type MinionNameFacts,
  matchesRule,
} from '@colonnade/merge';
import type { Value, ValueObject } from '@colonnade/value';
import { formatReference } from '@colonnade/value/outline';
import type { LookupSource } from '../lookups.ts';
import { prepareMinionMerge } from '../merge-minion.ts';
import { type FileEstate, type FilePillar, listLookupEnvs, listRootEnvs } from './estate.ts';
import { buildInventory } from './grains.ts';
import type { MinionToRender, RenderTargets } from './render-targets.ts';
import { type SimulatedStoredPillar, simulateStoredPillar } from './stored-pillar.ts';
import type { TestSecretLookup } from './test-secrets.ts';
import { fakeWholeSecret } from './whole-secret.ts';

export type PillarCompiler = {
  /** @throws ColonnadeError `value_invalid` */
  compile(minion: MinionToRender): { pillar: ValueObject; marked: string[]; collections: string[] };
  toLookupSource(fleet: RenderTargets): LookupSource;
  /** The paths of the secrets that got a stand-in although their shape is unknown. */
  guessedPaths: { wholePillars: ReadonlySet<string>; fields: ReadonlySet<string> };
};

export function createPillarCompiler(
  estate: FileEstate,
  envs: readonly string[],
  getTestValue: TestSecretLookup,
): PillarCompiler {
  const { tree, rules, byScope } = estate;
  const guessedPaths = { wholePillars: new Set<string>(), fields: new Set<string>() };
  const cache = new Map<FilePillar, SimulatedStoredPillar>();
  const sharedScopes = new Map<string, readonly SimulatedStoredPillar[]>();

  function getStoredPillar(facts: MinionNameFacts, pillar: FilePillar): SimulatedStoredPillar {
    const stored = cache.get(pillar) ?? simulateStoredPillar(pillar, facts, getTestValue);
    if (!stored.isPerMinion && pillar.scope.kind !== 'minion') cache.set(pillar, stored);
    return stored;
  }

  /** Returns the same array for every minion where it can, because a scope's indexes are cached by identity. */
  function getStoredScope(facts: MinionNameFacts, scope: string): readonly SimulatedStoredPillar[] {
    const shared = sharedScopes.get(scope);
    if (shared !== undefined) return shared;
    const pillars = byScope.get(scope) ?? [];
    const stored = pillars.map((pillar) => getStoredPillar(facts, pillar));
    if (pillars.every((pillar) => cache.has(pillar))) sharedScopes.set(scope, stored);
    return stored;
  }

  function listCollections({ master, id, explicitCollections, grains }: MinionToRender): string[] {
    const candidate = { master, id, facts: grains && rules.length > 0 ? buildInventory(grains) : undefined };
    const ruleCollections = rules
      .filter(({ rule }) => matchesRule(rule, candidate))
      .map((collection) => collection.id);
    return [...limitRuleMemberships(explicitCollections, ruleCollections), ...explicitCollections];
  }

  function compile(minion: MinionToRender) {
    const { master, id, grains } = minion;
    const collections = listCollections(minion);
    assertMembershipsFit({ master, id, collections }, tree, () => grains && buildInventory(grains));
    const facts = buildMinionNameFacts(master, id);
    const scopes = new Map<string, readonly SimulatedStoredPillar[]>();
    const { keys, build } = prepareMinionMerge({ master, id, collections }, envs, tree, (scope) =>
      scopes.getOrInsertComputed(scope, () => getStoredScope(facts, scope)),
    );
    const plaintexts = new Map<PillarRecord, Value>();
    for (const key of keys) {
      for (const layer of (key.layers as readonly SimulatedStoredPillar[]).filter(
        ({ isSecret }) => isSecret,
      )) {
        const { plaintext } = layer;
        plaintexts.set(layer, plaintext === undefined ? fakeWholeSecret(layer, key, keys) : plaintext);
        if (plaintext === undefined) guessedPaths.wholePillars.add(formatReference(key.name));
        for (const path of layer.guessedPaths) guessedPaths.fields.add(path);
      }
    }
    const inventory =
      grains && listGrainPaths(keys).length > 0 ? { facts: { properties: { grains } } } : undefined;
    return build(plaintexts, getInventoryGrains(inventory));
  }

  function toLookupSource({ master, minions }: RenderTargets): LookupSource {
    return {
      master,
      minions: minions.map((minion) => ({
        id: minion.id,
        collections: listCollections(minion),
        grains: getInventoryGrains(minion.grains && { facts: { properties: { grains: minion.grains } } }),
      })),
      servesNewMinions: true,
      envs,
      // The files don't say which environments the master lists.
      masterEnvs: [...new Set([...envs, ...listRootEnvs(estate), ...listLookupEnvs(estate)])],
      tree,
      rules,
      getScopePillars: (scope, id) => getStoredScope(buildMinionNameFacts(master, id), scope),
      decrypt(record, key, keys) {
        const layer = record as SimulatedStoredPillar;
        return layer.plaintext === undefined ? fakeWholeSecret(layer, key, keys) : layer.plaintext;
      },
    };
  }

  return { compile, toLookupSource, guessedPaths };
}
