import { RECIPE_OUTPUT_FIELDS } from '@colonnade/contracts';
import {
  isMapping,
  orderedEntries,
  toOrderedObject,
  type Value,
  ValueError,
  type ValueObject,
} from '@colonnade/value';
import {
  decodeOutlineKey,
  encodeOutlineKey,
  findField,
  formatReference,
  getMarkerContent,
  getMarkerTag,
  getRecipe,
  isMarker,
  isScalarTag,
  listMarkers,
  mapMarkers,
  type PathStep,
  parseReference,
  setField,
  valueToOutline,
} from '@colonnade/value/outline';
import { usageErrorWithoutHelp } from '../../errors.ts';
import { readTaggedDocument, readTextFile } from '../../terminal/input.ts';
import { formatDidYouMean, formatNameList } from '../merge-failures.ts';
import type { FilePillar } from './estate.ts';

/** Looks up the value from --secrets for a path in a pillar, as an outline. */
export type TestSecretLookup = (name: string, path: readonly PathStep[]) => Value | undefined;

/**
 * Reads the file for --secrets. Its keys are paths, and a nested mapping continues the path.
 * @throws ColonnadeError `misconfigured` if a path is not that of a secret | `value_invalid`
 */
export async function readTestSecrets(
  file: string,
  pillars: readonly FilePillar[],
): Promise<TestSecretLookup> {
  const { value, isOutline } = await readTaggedDocument(file, await readTextFile(file));
  const document = (isOutline ? value : valueToOutline(value)) ?? toOrderedObject([]);
  if (!isMapping(document) || isMarker(document))
    throw usageErrorWithoutHelp(
      `${file} must be a mapping of paths to values, such as "postgres:password: test".`,
    );
  const byName = new Map<string, Value>();
  for (const [key, rawValue] of orderedEntries(document)) {
    const path = String(decodeOutlineKey(key));
    const field = mapMarkers(rawValue, ({ tag, marker }) => {
      if (tag === '!secret') return getMarkerContent(marker);
      if (isScalarTag(tag)) return marker;
      throw usageErrorWithoutHelp(
        `${file}: ${path} has the tag ${tag}, but test values must be written out.`,
      );
    });
    try {
      const { name, keys } = parseReference(path);
      byName.set(name, setField(byName.get(name) ?? toOrderedObject([]), keys, field));
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      throw usageErrorWithoutHelp(`${file}: ${path} cannot be set: ${error.message}.`);
    }
  }
  const secretPaths = new Set(pillars.flatMap(listSecretPaths));
  for (const [name, testValue] of byName) {
    const strayPath = findStrayPath(name, [], testValue, secretPaths);
    if (strayPath === undefined) continue;
    const nestedPaths = [...secretPaths].filter((secretPath) => secretPath.startsWith(`${strayPath}:`));
    if (nestedPaths.length > 0)
      throw usageErrorWithoutHelp(
        `${file}: ${strayPath} is not a single secret. Set those inside it: ${formatNameList(nestedPaths)}.`,
      );
    throw usageErrorWithoutHelp(
      `${file}: the estate's files have no secret at ${strayPath}${formatDidYouMean(strayPath, [...secretPaths])}`,
    );
  }
  return (name, path) => {
    const testValue = byName.get(name);
    const keys = path.map((step) => (typeof step === 'number' ? encodeOutlineKey(BigInt(step)) : step));
    const fieldValue = testValue === undefined ? undefined : findField(testValue, keys)?.value;
    // A field holds a scalar, so a mapping at its path is meant for the secrets that another scope has below it.
    return path.length > 0 && isContainer(fieldValue) ? undefined : fieldValue;
  };
}

function isContainer(value: Value | undefined): value is Value[] | ValueObject {
  return typeof value === 'object' && value !== null && getMarkerTag(value) === undefined;
}

/** Lists a pillar's secrets, and each part of its generated values that a minion receives. */
function listSecretPaths({ name, form }: FilePillar): string[] {
  return listMarkers(form).flatMap(({ tag, marker, path }) => {
    if (tag === '!secret' || tag === '!sealed') return formatReference(name, path);
    if (tag !== '!generate') return [];
    const { type, previous } = getRecipe(marker);
    const parts = RECIPE_OUTPUT_FIELDS[type as keyof typeof RECIPE_OUTPUT_FIELDS];
    const versionPaths = previous === true ? [['current'], ['previous']] : [[]];
    const partPaths = parts === undefined ? [[]] : Object.keys(parts).map((part) => [part]);
    return versionPaths.flatMap((versionPath) =>
      partPaths.map((partPath) => formatReference(name, [...path, ...versionPath, ...partPath])),
    );
  });
}

/** Finds a supplied value that is neither a secret nor inside one, which is probably a typo. */
function findStrayPath(
  name: string,
  path: readonly PathStep[],
  value: Value,
  secretPaths: ReadonlySet<string>,
): string | undefined {
  const reference = formatReference(name, path);
  if (secretPaths.has(reference)) return undefined;
  if (!isContainer(value)) return reference;
  const members: [PathStep, Value][] = Array.isArray(value) ? [...value.entries()] : orderedEntries(value);
  return members
    .map(([step, member]) => findStrayPath(name, [...path, step], member, secretPaths))
    .find(Boolean);
}
