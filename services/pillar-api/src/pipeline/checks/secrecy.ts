// An edit never makes a secret plain, because a password typed over a secret would be readable by every viewer.
import { ColonnadeError, isWholeSecret, readOutline } from '@colonnade/contracts';
import type { EstateStore, PillarDraft } from '@colonnade/estate-store';
import { type Value, type ValueObject, valuesEqual } from '@colonnade/value';
import {
  canYieldSecret,
  describeFieldPath,
  findField,
  formatFieldPath,
  getMarkerContent,
  getMarkerTag,
  isMarker,
  isScalarTag,
  listMarkerReferences,
  listMarkers,
  listSealedFields,
  type PathStep,
  parsePath,
  parseTextTemplate,
} from '@colonnade/value/outline';
import { toReadableOutline } from '../../secrets/readable.ts';
import { createPreviousFieldLookup } from './secret-placement.ts';

const MAX_VERSIONS = 200;

/**
 * Checks an outline that a user sends for a stored pillar. `unseal` and restores bring no new value, so they skip this.
 * @throws ColonnadeError `conflict`
 */
export function assertSecretsStaySecret(stored: PillarDraft | undefined, outline: Value): void {
  if (!stored?.isSecret) return;
  const path = isWholeSecret(stored)
    ? isPlain(outline) && []
    : listPlainOverSecrets(readOutline(stored.value)?.value ?? null, outline)[0]?.path;
  if (path) throw createPlainOverSecretError(stored.name, path);
}

export function createPlainOverSecretError(name: string, path: readonly PathStep[]): ColonnadeError {
  const option = path.length === 0 ? '' : ' --field';
  return new ColonnadeError(
    'conflict',
    `${describeFieldPath(path, name)} is secret, and an edit can't make it plain. To change it, use "colonnade pillar replace${option}", or write !secret before the new value in a file or in the console. To make it plain, use "colonnade pillar unseal${option}", or remove it first`,
  );
}

type Field = { path: readonly PathStep[]; value: Value };

function listPlainOverSecrets(before: Value, after: Value): Field[] {
  const findPrevious = createPreviousFieldLookup(before, after);
  const keptIds = new Set(listSealedFields(after).map(({ id }) => id));
  const search = (value: Value, path: readonly PathStep[]): Field[] => {
    const previous = findPrevious({ path });
    const tag = getMarkerTag(previous);
    // A secret that moves to another field is not replaced. secret-placement.ts checks that.
    if (tag === '!sealed' && listSealedFields(previous ?? null).every(({ id }) => keptIds.has(id))) return [];
    if (tag === '!sealed' || tag === '!generate') return isPlain(value) ? [{ path, value }] : [];
    if (previous === undefined || typeof value !== 'object' || value === null || isMarker(value)) return [];
    const members: [PathStep, Value][] = Array.isArray(value) ? [...value.entries()] : Object.entries(value);
    return members.flatMap(([step, member]) => search(member, [...path, step]));
  };
  return search(after, []);
}

/**
 * Finds a plain value that a file puts in the place of a secret. Skips the values that the pillar's history has at the
 * same paths, which a revert or an export may bring back.
 */
export async function findNewPlainOverSecret(
  store: Pick<EstateStore, 'listVersions'>,
  { pid, before, after }: { pid: string; before: Value; after: Value },
  isAllowed: (value: Value) => boolean = () => false,
): Promise<Field | undefined> {
  const fields = listPlainOverSecrets(before, after).filter(({ value }) => !isAllowed(value));
  if (fields.length === 0) return undefined;
  const versions = await store.listVersions(pid, {
    after: undefined,
    limit: MAX_VERSIONS,
    newestFirst: true,
  });
  const pastOutlines = versions.filter(({ purged }) => !purged).map(toReadableOutline);
  return fields.find(({ path, value }) =>
    pastOutlines.every((outline) => {
      const past = findField(outline, parsePath(formatFieldPath(path)));
      return past === undefined || !valuesEqual(past.value, value);
    }),
  );
}

/** Readable parts are fine next to a secret, as in a URL with a password. So are references with nothing around them. */
function isPlain(outline: Value): boolean {
  const hasSecret = listMarkers(outline).some(({ tag, marker }) =>
    tag === '!secret-text' ? listMarkerReferences(marker).length > 0 : canYieldSecret(marker),
  );
  return !hasSecret && hasLiteral(outline);
}

function hasLiteral(outline: Value): boolean {
  if (typeof outline !== 'object' || outline === null) return true;
  const tag = getMarkerTag(outline);
  if (tag === '!text' || tag === '!secret-text') {
    const pieces = parseTextTemplate(getMarkerContent(outline as ValueObject) as string);
    return pieces.some((piece) => typeof piece === 'string');
  }
  if (tag !== undefined) return isScalarTag(tag);
  const members = Object.values(outline) as Value[];
  return members.length === 0 || members.some(hasLiteral);
}
