// Files never contain secrets, so each one that they name must come from somewhere: the stored pillar, a pillar named
// under `moved`, a proposal, or the history.
import { formatFileScope, toIsoTime } from '@colonnade/contracts';
import type { PillarAddress, PillarRecord } from '@colonnade/estate-store';
import { type ValueObject, valuesEqualWithKeyOrder } from '@colonnade/value';
import {
  describeFieldPath,
  type FoundMarker,
  formatFieldPath,
  formatReference,
  getGeneratedState,
  getMarkerContent,
  getMarkerTag,
  listSealedFields,
} from '@colonnade/value/outline';
import { getSealedIdOutline } from '../secrets/sealed-ids.ts';
import { type ComparisonContext, FieldError, MissingSecret, type SecretOrigin } from './comparison.ts';
import { isInBaseline } from './drift.ts';
import { type FileRecordByKind, isPathInsideList } from './file-form.ts';
import { toScopedPillarKey } from './owned-estate.ts';
import type { PastSecret } from './past-secrets.ts';
import {
  findSecretAtSamePath,
  getFieldAt,
  getSecretId,
  listSecretMarkers,
  matchesStoredMarker,
} from './secret-markers.ts';

type File = FileRecordByKind<'pillar'>;

/** `existing` is the stored pillar that the file continues, which is somewhere else if it is being moved. */
export type PillarPlanRequest = { file: File; address: PillarAddress; existing: PillarRecord | undefined };

const NEW_SECRET_HINT =
  'To add a secret, use !generate, or propose it with "colonnade pillar set --secret --for-git" and copy the !sealed line that it prints';

/**
 * Finds the origin of each of a pillar's secrets. A new recipe has none.
 * @throws FieldError
 */
export async function findSecretOrigins(
  comparison: ComparisonContext,
  request: PillarPlanRequest,
): Promise<SecretOrigin[]> {
  const { file, address, existing } = request;
  const isMoved = comparison.moves.pillars.has(toScopedPillarKey(file.scope, file.name));
  const findPast = isMoved ? undefined : comparison.searchPastSecrets(file, address, existing);
  const origins: SecretOrigin[] = [];
  for (const fileMarker of listSecretMarkers(file.form)) {
    checkMarker(fileMarker);
    const origin =
      findMoved(comparison, file, fileMarker) ??
      findKept(existing, fileMarker) ??
      (await findOffered(comparison, request, fileMarker));
    const past = origin === undefined ? await findPast?.(fileMarker) : undefined;
    if (origin !== undefined) origins.push(origin);
    else if (typeof past === 'object')
      origins.push(...(await planRestore(comparison, request, { at: fileMarker, ...past })));
    else if (fileMarker.tag !== '!generate')
      throw createMissingSecretError(comparison, file, fileMarker, past === 'purged');
  }
  return origins;
}

export function describeSecretLocation(
  { scope, name }: Pick<File, 'scope' | 'name'>,
  path: FoundMarker['path'],
): string {
  return `${describeFieldPath(path, name)} in ${formatFileScope(scope)}`;
}

function checkMarker({ tag, marker, path }: FoundMarker): void {
  if (tag === '!secret' && getMarkerContent(marker) !== null)
    throw new FieldError(path, `a file must not hold a secret. ${NEW_SECRET_HINT}`);
  if (tag === '!secret' && isPathInsideList(path))
    throw new FieldError(
      path,
      'in a list, write a secret as !sealed with its ID; "colonnade pull" writes the IDs',
    );
  if (tag === '!generate' && getGeneratedState(marker) !== undefined)
    throw new FieldError(path, 'a recipe in a file must not include state');
}

function findKept(source: PillarRecord | undefined, fileMarker: FoundMarker): SecretOrigin | undefined {
  if (source === undefined) return undefined;
  const outline = getSealedIdOutline(source);
  if (fileMarker.tag === '!sealed')
    return listSealedFields(outline).some(({ id }) => id === getSecretId(fileMarker.marker))
      ? { op: 'keep', at: fileMarker, marker: fileMarker.marker, source }
      : undefined;
  const marker = getFieldAt(outline, fileMarker.path) ?? null;
  const isStored = getMarkerTag(marker) === (fileMarker.tag === '!secret' ? '!sealed' : fileMarker.tag);
  return isStored ? { op: 'keep', at: fileMarker, marker: marker as ValueObject, source } : undefined;
}

function findMoved(
  { moves }: ComparisonContext,
  file: File,
  fileMarker: FoundMarker,
): SecretOrigin | undefined {
  for (const { source: owned, from, to } of moves.fields.get(toScopedPillarKey(file.scope, file.name)) ??
    []) {
    if (formatFieldPath(fileMarker.path.slice(0, to.length)) !== formatFieldPath(to)) continue;
    const { scope, pillar: source } = owned;
    const sourcePath = formatFieldPath([...from, ...fileMarker.path.slice(to.length)]);
    const stored = listSecretMarkers(getSealedIdOutline(source)).find(
      ({ path, marker }) =>
        matchesStoredMarker(fileMarker, marker) &&
        // List items may be reordered on the way, because they have IDs.
        (fileMarker.tag === '!sealed'
          ? formatFieldPath(path.slice(0, from.length)) === formatFieldPath(from)
          : formatFieldPath(path) === sourcePath),
    );
    if (stored === undefined) continue;
    const detail = `${describeSecretLocation({ scope, name: source.name }, stored.path)} moves to ${describeSecretLocation(file, fileMarker.path)}.`;
    return { op: 'move', at: fileMarker, marker: stored.marker, source, detail };
  }
  return undefined;
}

async function findOffered(
  { findOfferedSecret }: ComparisonContext,
  { file, address, existing }: PillarPlanRequest,
  fileMarker: FoundMarker,
): Promise<SecretOrigin | undefined> {
  const offered =
    fileMarker.tag === '!sealed'
      ? await findOfferedSecret(address, getSecretId(fileMarker.marker))
      : undefined;
  if (offered === undefined) return undefined;
  const { proposal, author: supplier, source, base, newPid } = offered;
  const author = supplier.tokens[0].sub;
  if (!offered.isAuthorized)
    throw new FieldError(
      fileMarker.path,
      `${author} proposed this secret in ${proposal}, but may no longer change this pillar; propose it again`,
    );
  if (findSecretAtSamePath(source, file, fileMarker) === undefined)
    throw new FieldError(
      fileMarker.path,
      `proposal ${proposal} has this secret at another path, or in a hidden pillar; put the line where the proposal has it`,
    );
  const baseField = getFieldAt(getSealedIdOutline(base), fileMarker.path) ?? null;
  const currentField = getFieldAt(getSealedIdOutline(existing), fileMarker.path) ?? null;
  const replaces = !isPathInsideList(fileMarker.path) && getMarkerTag(currentField) === '!sealed';
  if (replaces && !valuesEqualWithKeyOrder(baseField, currentField))
    throw new FieldError(
      fileMarker.path,
      `the secret was replaced after proposal ${proposal} was made; propose it again`,
    );
  const verb = replaces ? 'is replaced by' : 'gets';
  const detail = `${describeSecretLocation(file, fileMarker.path)} ${verb} the secret that ${author} proposed in ${proposal}.`;
  return { op: 'take', at: fileMarker, marker: fileMarker.marker, source, detail, supplier, newPid };
}

async function planRestore(
  { head, baseline, notes, findSupplier }: ComparisonContext,
  { file, existing }: PillarPlanRequest,
  past: PastSecret & { at: FoundMarker },
): Promise<SecretOrigin[]> {
  const { at: fileMarker, removal } = past;
  const name = describeSecretLocation(file, fileMarker.path);
  // A host is often deleted because it was compromised, and its successor must not get what was stolen.
  if (past.outlivedMinion) {
    const reason = 'is not restored, because the minion was deleted in between';
    if (fileMarker.tag !== '!generate')
      throw new MissingSecret(fileMarker.path, `the earlier secret ${reason}. ${NEW_SECRET_HINT}`);
    notes.push(`${name} gets a new value. Its earlier value ${reason}.`);
    return [];
  }
  if (
    fileMarker.tag === '!generate' &&
    head.drop_generated?.includes(formatReference(file.name, fileMarker.path))
  ) {
    notes.push(
      `${name} gets a new value. To restore its earlier value instead, remove it from drop_generated.`,
    );
    return [];
  }
  const timestamp = `at ${toIsoTime(removal.updatedAtMs)} (clock ${removal.tick})`;
  const replaces =
    !isPathInsideList(fileMarker.path) &&
    getMarkerTag(getFieldAt(getSealedIdOutline(existing), fileMarker.path) ?? null) === '!sealed';
  const removalText = `${replaces ? 'replaced' : 'removed'} by ${removal.updatedBy} ${timestamp}`;
  if (past.wasApplied) {
    const supplier =
      fileMarker.tag === '!generate' ? undefined : await findSupplier(past.source, getSecretId(past.marker));
    const supplierText = supplier === undefined ? '' : `supplied by ${supplier.tokens[0].sub}, and `;
    const applyText = `${replaces ? 'replaced' : 'removed'} when ${removal.updatedBy}'s commit was applied ${timestamp}`;
    const detail = `${name} is restored from the history. It was ${supplierText}${applyText}.`;
    return [{ op: 'restore', ...past, supplier, detail }];
  }
  // A secret that someone removed by hand may have leaked, so no commit brings it back.
  if (fileMarker.tag === '!generate') {
    notes.push(`${name} gets a new value. Its earlier value was ${removalText}, and is not restored.`);
    return [];
  }
  // The usual search for drift misses a replacement, because both sides have the file form `!secret`.
  if (!isInBaseline(baseline, removal.tick) && (replaces || existing === undefined))
    throw new FieldError(fileMarker.path, `the secret was ${removalText}`, 'drift');
  throw new MissingSecret(
    fileMarker.path,
    `the secret was ${removalText}, and files restore only what an apply removed. If it is still safe to use, bring it back with "colonnade pillar restore", and then pull`,
  );
}

function createMissingSecretError(
  { suggester }: ComparisonContext,
  file: File,
  fileMarker: FoundMarker,
  isPurged: boolean,
): FieldError {
  const suggestion = suggester.forNew({ ...fileMarker, scope: file.scope, name: file.name });
  const problem =
    fileMarker.tag === '!secret'
      ? 'no secret is stored at this path'
      : 'neither this pillar nor an open proposal for it has a secret with this ID';
  if (suggestion !== undefined) return new MissingSecret(fileMarker.path, `${problem}. ${suggestion}`);
  const purged = isPurged ? ', and its history was purged, so none can be restored' : '';
  const advice =
    fileMarker.tag === '!secret'
      ? `If it was renamed or moved, list it under "moved" in estate.yaml. ${NEW_SECRET_HINT}`
      : 'If its proposal was closed or has expired, propose it again. If it was replaced, run "colonnade pull"';
  return new MissingSecret(fileMarker.path, `${problem}${purged}. ${advice}`);
}
