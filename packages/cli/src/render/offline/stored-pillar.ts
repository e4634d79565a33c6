import { hash } from 'node:crypto';
import {
  ENC_MARKER,
  type GeneratedValueRecipe,
  joinOutline,
  RECIPE_OUTPUT_FIELDS,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { fillCertificateRecipeNames, type MinionNameFacts, parseGenerateRecipe } from '@colonnade/merge';
import { toOrderedObject, type Value, type ValueObject } from '@colonnade/value';
import {
  buildGenerateMarker,
  createMarker,
  type FoundMarker,
  formatReference,
  getMarkerContent,
  getMarkerTag,
  getRecipe,
  mapMarkers,
  outlineToValue,
  type PathStep,
} from '@colonnade/value/outline';
import { type FilePillar, toPillarenv } from './estate.ts';
import { fakeCertificate, fakePassword, fakeSshKey } from './stand-ins.ts';
import type { TestSecretLookup } from './test-secrets.ts';

/** A pillar as the merger would read it from the store, along with what crypto-kms would decrypt. */
export type SimulatedStoredPillar = PillarRecord & {
  /** Undefined for a whole secret without a test value, whose stand-in depends on the minion's other pillars. */
  plaintext: Value | undefined;
  /** The paths of the secret fields that are strings only because their real type is unknown. */
  guessedPaths: string[];
  /** True if it has a recipe with `per: minion`, and so can't be reused for another minion. */
  isPerMinion: boolean;
};

const ENCRYPTED = toOrderedObject([[ENC_MARKER, null]]);

/** Converts a pillar from its file form, with a test value or a stand-in for each secret. */
export function simulateStoredPillar(
  { scope, name, form, hidden }: FilePillar,
  facts: MinionNameFacts,
  getTestValue: TestSecretLookup,
): SimulatedStoredPillar {
  const pillarenv = toPillarenv(scope);
  const pid = `${pillarenv} ${name}`;
  const stored: SimulatedStoredPillar = {
    pid,
    name,
    pillarenv,
    tgtType: 'root',
    tgtId: '',
    value: ENCRYPTED,
    isSecret: true,
    createdBy: '',
    updatedBy: '',
    createdAtMs: 0,
    updatedAtMs: 0,
    tick: 0,
    plaintext: undefined,
    guessedPaths: [],
    isPerMinion: false,
  };
  const plain = hidden ? undefined : outlineToValue(form);
  if (plain !== undefined) return { ...stored, value: plain, isSecret: false };
  if (!hidden && getMarkerTag(form) === '!secret') {
    const testValue = getTestValue(name, []);
    const plaintext = testValue === undefined ? undefined : outlineToValue(testValue);
    // A value that JSON can't express has to be a secret field.
    if (testValue === undefined || plaintext !== undefined) return { ...stored, plaintext };
  }

  const fields = toOrderedObject([]);
  const getSeed = (path: readonly PathStep[]) => `${pillarenv} ${formatReference(name, path)}`;
  const seal = (path: readonly PathStep[], value: Value, id = hash('sha256', getSeed(path)).slice(0, 12)) => {
    fields[id] = value;
    return createMarker('!sealed', id);
  };
  const generate = (foundMarker: FoundMarker): ValueObject => {
    const recipe = parseGenerateRecipe(foundMarker);
    const isPerMinion = recipe.per === 'minion';
    stored.isPerMinion ||= isPerMinion;
    const seed = `${getSeed(foundMarker.path)}${isPerMinion ? ` ${facts.master}/${facts.minion}` : ''}`;
    const standIn = fakeGenerated(fillCertificateRecipeNames(recipe, facts), seed, facts);
    const secrecy: Record<string, string> =
      RECIPE_OUTPUT_FIELDS[recipe.type as keyof typeof RECIPE_OUTPUT_FIELDS];
    const buildValue = (path: readonly PathStep[]): Value => {
      if (typeof standIn === 'string') return seal(path, getTestValue(name, path) ?? standIn);
      return toOrderedObject(
        Object.entries(standIn).map(([part, fake]) => {
          const value = getTestValue(name, [...path, part]) ?? fake;
          return [part, secrecy[part] === 'private' ? seal([...path, part], value) : value];
        }),
      );
    };
    const state: ValueObject = recipe.previous
      ? {
          current: buildValue([...foundMarker.path, 'current']),
          previous: buildValue([...foundMarker.path, 'previous']),
        }
      : { current: buildValue(foundMarker.path) };
    // Without an ID in its state, even a recipe with `per: minion` stores its value inline.
    return buildGenerateMarker(getRecipe(foundMarker.marker), state);
  };
  const value = mapMarkers(form, (foundMarker) => {
    const { tag, marker, path } = foundMarker;
    if (tag === '!generate') return generate(foundMarker);
    if (tag !== '!secret' && tag !== '!sealed') return marker;
    const field = getTestValue(name, path);
    if (field === undefined) stored.guessedPaths.push(formatReference(name, path));
    // A secret in a list has an ID, which keeps its stand-in the same when the list is reordered.
    const id = tag === '!sealed' ? (getMarkerContent(marker) as string) : undefined;
    return seal(path, field === undefined ? fakePassword(id ?? getSeed(path)) : field, id);
  });
  return { ...stored, value: joinOutline(ENCRYPTED, { value, hidden }), plaintext: fields };
}

function fakeGenerated(
  recipe: GeneratedValueRecipe,
  seed: string,
  { minion }: MinionNameFacts,
): string | Record<string, string> {
  if (recipe.type === 'password') return fakePassword(seed, recipe.length);
  if (recipe.type === 'ssh-key') return fakeSshKey(seed);
  return fakeCertificate(seed, recipe.ca, [...new Set(recipe.names ?? [minion])]);
}
