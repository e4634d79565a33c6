import { randomUUID } from 'node:crypto';
import {
  type CollectionRule,
  ColonnadeError,
  collectionEnv,
  formatQuantity,
  getLookupName,
  LOOKUP_PILLAR_PREFIX,
  listRuleConditions,
  minionEnv,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  BASE_ENV,
  buildMinionNameFacts,
  type CollectionTree,
  createOutlineResolver,
  type LayeredPillarKey,
  matchesRule,
  needsDecryption,
  toResolveError,
  withAncestors,
} from '@colonnade/merge';
import { createProgress } from '@colonnade/service-kit/progress';
import { outlineToYaml, toOrderedObject, type Value, type ValueObject } from '@colonnade/value';
import { valueToOutline } from '@colonnade/value/outline';
import { hasPerMinionRecipe } from './lookup-entries.ts';
import { describeMergeFailures, type MergeFailure } from './merge-failures.ts';
import { listMinionScopes } from './merge-minion.ts';
import { createNewEntryLister } from './new-lookup-entries.ts';

type Minion = {
  id: string;
  collections: readonly string[];
  grains?: ValueObject | undefined;
  isUnregistered?: boolean;
};

export type LookupSource = {
  master: string;
  minions: readonly Minion[];
  /** Whether a minion that isn't listed gets the secrets that every new minion would. */
  servesNewMinions: boolean;
  /** The root environments to merge. */
  envs: readonly string[];
  /** The environments besides `base` whose files get a secret that has values for environments. */
  masterEnvs: readonly string[];
  tree: CollectionTree;
  rules: readonly { id: string; rule: CollectionRule }[];
  getScopePillars(scope: string, minionId: string): readonly PillarRecord[];
  decrypt(
    record: PillarRecord,
    key: LayeredPillarKey,
    keys: readonly LayeredPillarKey[],
  ): Value | Promise<Value>;
};

/** A secret as YAML. Null makes its lookup fail instead of falling back to a broader scope. */
type SecretText = string | null;

/** The standalone module reads this index. A minion's scopes start with the most specific one. */
export type RenderedLookups = {
  envs: readonly string[];
  scopes: Map<string, Map<string, SecretText>>;
  minions: Map<string, string[]>;
  newMinions: string[];
};

const NEW_MINIONS_SCOPE = 'only for new minions';

/**
 * Resolves the secrets that each minion may look up. A secret stays in its scope if it is the same for everyone there.
 * One with references, several layers or a `per: minion` recipe can differ, so it goes into an extra scope for that
 * minion alone.
 */
export async function renderLookups(
  source: LookupSource,
  note: (text: string) => void,
): Promise<RenderedLookups> {
  const { master, envs, masterEnvs, tree } = source;
  const lookups: RenderedLookups = {
    envs: [...new Set([BASE_ENV, ...masterEnvs])],
    scopes: new Map(),
    minions: new Map(),
    newMinions: [],
  };
  const failures: MergeFailure[] = [];
  const listNewEntries = createNewEntryLister(masterEnvs);
  using progress = createProgress();
  let resolvedCount = 0;
  const getScope = (scope: string) => {
    const secrets = lookups.scopes.get(scope) ?? new Map<string, SecretText>();
    lookups.scopes.set(scope, secrets);
    return secrets;
  };
  const recordFailure = (id: string) => (error: unknown) => {
    if (!(error instanceof ColonnadeError) || error.code !== 'value_invalid') throw error;
    failures.push({ id, why: error.message });
    return null;
  };

  async function addMinion(minion: Minion, ownScope: string): Promise<string[]> {
    const scopes = listMinionScopes({ ...minion, master }, envs, tree);
    const pillars = new Map(scopes.map((scope) => [scope, source.getScopePillars(scope, minion.id)]));
    const { entries, usedScopes } = listNewEntries(scopes, (scope) => pillars.get(scope) ?? []);
    for (const entry of entries) {
      const { key, sharedScope: scope = ownScope, sources } = entry;
      usedScopes.add(scope);
      if (getScope(scope).has(key)) continue;
      progress.update(`Resolved ${formatQuantity(resolvedCount++, 'lookup secret')}`);
      getScope(scope).set(key, await resolveSecret(source, minion, sources).catch(recordFailure(minion.id)));
    }
    return [ownScope, ...scopes.toReversed()].filter((scope) => usedScopes.has(scope));
  }

  for (const minion of source.minions) {
    const scopes = await addMinion(minion, `only for ${minionEnv(minion.id, master)}`).catch(
      recordFailure(minion.id),
    );
    lookups.minions.set(minion.id, scopes ?? []);
  }
  if (failures.length > 0) note('warning: these lookups fail, as they do on the server:');
  for (const line of describeMergeFailures(failures)) note(line);
  if (!source.servesNewMinions) return lookups;

  const id = randomUUID();
  const { collections, overriddenNames } = predictNewMinion(source, id);
  const scopes =
    (await addMinion({ id, collections, isUnregistered: true }, NEW_MINIONS_SCOPE).catch(
      recordFailure(id),
    )) ?? [];
  const ownSecrets = getScope(NEW_MINIONS_SCOPE);
  for (const [key, text] of ownSecrets)
    if (text?.includes(id) || overriddenNames.has(getLookupName(LOOKUP_PILLAR_PREFIX + key) ?? ''))
      ownSecrets.set(key, null);
  for (const name of overriddenNames) ownSecrets.set(name, null);
  return { ...lookups, newMinions: [...new Set([NEW_MINIONS_SCOPE, ...scopes])] };
}

/**
 * Finds the collections that every new minion of the master joins. The standalone module evaluates no rules, so it must
 * refuse the names that another rule could override.
 */
function predictNewMinion({ master, rules, tree, getScopePillars }: LookupSource, id: string) {
  const { certain = [], possible = [] } = Object.groupBy(rules, ({ rule }) => {
    if (listRuleConditions(rule).some(({ field }) => field !== 'master')) return 'possible';
    return matchesRule(rule, { master, id, facts: undefined }) ? 'certain' : 'excluded';
  });
  const collections = certain.map((collection) => collection.id);
  const otherCollections = new Set(
    withAncestors(
      possible.map((collection) => collection.id),
      tree,
    ),
  ).difference(new Set(withAncestors(collections, tree)));
  const overriddenNames = [...otherCollections]
    .flatMap((other) => [collectionEnv(other), collectionEnv(other, tree.get(other)?.owner)])
    .flatMap((scope) => getScopePillars(scope, id))
    .flatMap(({ name }) => getLookupName(name) ?? []);
  return { collections, overriddenNames: new Set(overriddenNames) };
}

/** @throws ColonnadeError `value_invalid` */
async function resolveSecret(
  source: LookupSource,
  { id, grains, isUnregistered }: Minion,
  sources: readonly LayeredPillarKey[],
): Promise<SecretText> {
  const [secret] = sources;
  if (secret === undefined) return null;
  const plaintexts = new Map<PillarRecord, Value>();
  for (const key of sources) {
    for (const layer of key.layers) {
      if (isUnregistered && hasPerMinionRecipe(layer))
        throw new ColonnadeError(
          'value_invalid',
          `${secret.name}: only a registered minion has its own value`,
        );
      if (needsDecryption(layer)) plaintexts.set(layer, await source.decrypt(layer, key, sources));
    }
  }
  const keysByName = new Map(sources.map((key) => [key.name, key]));
  const facts = buildMinionNameFacts(source.master, id);
  const resolver = createOutlineResolver((name) => keysByName.get(name), { facts, grains, plaintexts });
  const { value, isMarked } = resolver.resolve(secret.name);
  if (resolver.problems[0] !== undefined) throw toResolveError(resolver.problems[0]);
  const document = toOrderedObject([['value', isMarked ? value : valueToOutline(value)]]);
  return outlineToYaml(document, { maxDepth: Number.POSITIVE_INFINITY });
}
