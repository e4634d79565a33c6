import type { PillarRecord } from '@colonnade/estate-store';
import { type Facts, factsOf, fitRuled, grainPathsOf, grainsOf, ruleHolds } from '@colonnade/merge';
import type { Value, ValueObject } from '@colonnade/value';
import { writeReference } from '@colonnade/value/outline';
import { mergeMinion } from '../merge-minion.ts';
import type { FileEstate, FilePillar } from './estate.ts';
import type { Minion } from './fleet.ts';
import { inventoryOf } from './grains.ts';
import { type StoredPillar, storedForm } from './stored-form.ts';
import type { TestValues } from './test-values.ts';
import { fakeWholeSecret } from './whole-secret.ts';

export type Compiler = {
  /** @throws ColonnadeError `value_invalid` */
  compile(minion: Minion): { pillar: ValueObject; marked: string[]; collections: string[] };
  /** The paths of the secrets that got a stand-in although their shape is unknown. */
  guessed: { wholes: ReadonlySet<string>; fields: ReadonlySet<string> };
};

export function createCompiler(
  { tree, rules, byScope }: FileEstate,
  envs: readonly string[],
  getTestValue: TestValues,
): Compiler {
  const guessedPaths = { wholes: new Set<string>(), fields: new Set<string>() };
  const cache = new Map<FilePillar, StoredPillar>();

  function getStoredPillar(facts: Facts, pillar: FilePillar): StoredPillar {
    const stored = cache.get(pillar) ?? storedForm(pillar, facts, getTestValue);
    if (!stored.isPerMinion && pillar.scope.kind !== 'minion') cache.set(pillar, stored);
    return stored;
  }

  function compile({ master, id, named, grains }: Minion) {
    const candidate = { master, id, facts: grains && rules.length > 0 ? inventoryOf(grains) : undefined };
    const ruleCollections = rules
      .filter(({ rule }) => ruleHolds(rule, candidate))
      .map((collection) => collection.id);
    const collections = [...fitRuled(named, ruleCollections), ...named];
    const facts = factsOf(master, id);
    const { keys, build } = mergeMinion({ master, id, collections }, envs, tree, (scope) =>
      (byScope.get(scope) ?? []).map((pillar) => getStoredPillar(facts, pillar)),
    );
    const plaintexts = new Map<PillarRecord, Value>();
    for (const key of keys) {
      for (const layer of (key.layers as readonly StoredPillar[]).filter(({ isSecret }) => isSecret)) {
        const { plaintext } = layer;
        plaintexts.set(layer, plaintext === undefined ? fakeWholeSecret(layer, key, keys) : plaintext);
        if (plaintext === undefined) guessedPaths.wholes.add(writeReference(key.name));
        for (const path of layer.guessed) guessedPaths.fields.add(path);
      }
    }
    const inventory =
      grains && grainPathsOf(keys).length > 0 ? { facts: { properties: { grains } } } : undefined;
    return build(plaintexts, grainsOf(inventory));
  }

  return { compile, guessed: guessedPaths };
}
