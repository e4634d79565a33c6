import { GENERATED_PARTS } from '@colonnade/contracts';
import { entriesOf, isMapping, objectOf, type Value, ValueError, type ValueObject } from '@colonnade/value';
import {
  contentOf,
  findField,
  isMarker,
  isScalarTag,
  mapMarkers,
  markersIn,
  outlineOf,
  parseReference,
  readKey,
  recipeOf,
  type Step,
  setField,
  tagOf,
  writeKey,
  writeReference,
} from '@colonnade/value/outline';
import { refusal } from '../../errors.ts';
import { readTaggedDocument, readTextFile } from '../../terminal/input.ts';
import { nameSome, suggest } from '../failures.ts';
import type { FilePillar } from './estate.ts';

/** Looks up the value from --secrets for a path in a pillar, as an outline. */
export type TestValues = (name: string, path: readonly Step[]) => Value | undefined;

/**
 * Reads the file for --secrets. Its keys are paths, and a nested mapping continues the path.
 * @throws ColonnadeError `misconfigured` if a path is not that of a secret | `value_invalid`
 */
export async function readTestValues(file: string, pillars: readonly FilePillar[]): Promise<TestValues> {
  const { value, isOutline } = await readTaggedDocument(file, await readTextFile(file));
  const document = (isOutline ? value : outlineOf(value)) ?? objectOf([]);
  if (!isMapping(document) || isMarker(document))
    throw refusal(`${file} must be a mapping of paths to values, such as "postgres:password: test".`);
  const byName = new Map<string, Value>();
  for (const [key, rawValue] of entriesOf(document)) {
    const path = String(readKey(key));
    const field = mapMarkers(rawValue, ({ tag, marker }) => {
      if (tag === '!secret') return contentOf(marker);
      if (isScalarTag(tag)) return marker;
      throw refusal(`${file}: ${path} has the tag ${tag}, but test values must be written out.`);
    });
    try {
      const { name, keys } = parseReference(path);
      byName.set(name, setField(byName.get(name) ?? objectOf([]), keys, field));
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      throw refusal(`${file}: ${path} cannot be set: ${error.message}.`);
    }
  }
  const secretPaths = new Set(pillars.flatMap(listSecretPaths));
  for (const [name, testValue] of byName) {
    const strayPath = findStrayPath(name, [], testValue, secretPaths);
    if (strayPath === undefined) continue;
    const nestedPaths = [...secretPaths].filter((secretPath) => secretPath.startsWith(`${strayPath}:`));
    if (nestedPaths.length > 0)
      throw refusal(
        `${file}: ${strayPath} is not a single secret. Set those inside it: ${nameSome(nestedPaths)}.`,
      );
    throw refusal(
      `${file}: the estate's files have no secret at ${strayPath}${suggest(strayPath, [...secretPaths])}`,
    );
  }
  return (name, path) => {
    const testValue = byName.get(name);
    const keys = path.map((step) => (typeof step === 'number' ? writeKey(BigInt(step)) : step));
    const fieldValue = testValue === undefined ? undefined : findField(testValue, keys)?.value;
    // A field holds a scalar, so a mapping at its path is meant for the secrets that another scope has below it.
    return path.length > 0 && isContainer(fieldValue) ? undefined : fieldValue;
  };
}

function isContainer(value: Value | undefined): value is Value[] | ValueObject {
  return typeof value === 'object' && value !== null && tagOf(value) === undefined;
}

/** Lists a pillar's secrets, and each part of its generated values that a minion receives. */
function listSecretPaths({ name, form }: FilePillar): string[] {
  return markersIn(form).flatMap(({ tag, marker, path }) => {
    if (tag === '!secret' || tag === '!sealed') return writeReference(name, path);
    if (tag !== '!generate') return [];
    const { type, previous } = recipeOf(marker);
    const parts = GENERATED_PARTS[type as keyof typeof GENERATED_PARTS];
    const versionPaths = previous === true ? [['current'], ['previous']] : [[]];
    const partPaths = parts === undefined ? [[]] : Object.keys(parts).map((part) => [part]);
    return versionPaths.flatMap((versionPath) =>
      partPaths.map((partPath) => writeReference(name, [...path, ...versionPath, ...partPath])),
    );
  });
}

/** Finds a supplied value that is neither a secret nor inside one, which is probably a typo. */
function findStrayPath(
  name: string,
  path: readonly Step[],
  value: Value,
  secretPaths: ReadonlySet<string>,
): string | undefined {
  const reference = writeReference(name, path);
  if (secretPaths.has(reference)) return undefined;
  if (!isContainer(value)) return reference;
  const members: [Step, Value][] = Array.isArray(value) ? [...value.entries()] : entriesOf(value);
  return members
    .map(([step, member]) => findStrayPath(name, [...path, step], member, secretPaths))
    .find(Boolean);
}
