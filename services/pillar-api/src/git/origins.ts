// Files never contain secrets, so each one that they name must come from somewhere: the stored pillar, a pillar named
// under `moved`, a proposal, or the history.
import { nameScope } from '@colonnade/contracts';
import type { PillarPlace, PillarRecord } from '@colonnade/estate-store';
import { type ValueObject, valuesIdentical } from '@colonnade/value';
import {
  contentOf,
  type FoundMarker,
  sealedIn,
  showPath,
  stateOf,
  tagOf,
  writePath,
  writeReference,
} from '@colonnade/value/outline';
import { viewTime } from '../estate/view-fields.ts';
import { secretOutline } from '../secrets/sealed-ids.ts';
import { type Comparison, FieldError, MissingSecret, type Origin } from './comparison.ts';
import { knows } from './drift.ts';
import { type FileOf, isInList } from './file-form.ts';
import { placeOf } from './owned-estate.ts';
import type { PastSecret } from './past-secrets.ts';
import { fieldAt, findInPlace, idOf, secretsIn, standsFor } from './secret-markers.ts';

type File = FileOf<'pillar'>;

/** `found` is the stored pillar that the file continues, which is somewhere else if it is being moved. */
export type PillarAsk = { file: File; place: PillarPlace; found: PillarRecord | undefined };

const NEW_SECRET =
  'To add a secret, use !generate, or propose it with "colonnade pillar set --secret --for-git" and copy the !sealed line that it prints';

/**
 * Finds the origin of each of a pillar's secrets. A new recipe has none.
 * @throws FieldError
 */
export async function findOrigins(comparison: Comparison, ask: PillarAsk): Promise<Origin[]> {
  const { file, place, found } = ask;
  const isMoved = comparison.moves.pillars.has(placeOf(file.scope, file.name));
  const findPast = isMoved ? undefined : comparison.pastSecrets(file, place, found);
  const origins: Origin[] = [];
  for (const at of secretsIn(file.form)) {
    checkMarker(at);
    const origin =
      findMoved(comparison, file, at) ?? findKept(found, at) ?? (await findOffered(comparison, ask, at));
    const past = origin === undefined ? await findPast?.(at) : undefined;
    if (origin !== undefined) origins.push(origin);
    else if (typeof past === 'object') origins.push(...(await restore(comparison, ask, { at, ...past })));
    else if (at.tag !== '!generate') throw explainMissing(comparison, file, at, past === 'purged');
  }
  return origins;
}

export function nameSecret({ scope, name }: Pick<File, 'scope' | 'name'>, path: FoundMarker['path']): string {
  return `${showPath(path, name)} in ${nameScope(scope)}`;
}

function checkMarker({ tag, marker, path }: FoundMarker): void {
  if (tag === '!secret' && contentOf(marker) !== null)
    throw new FieldError(path, `a file must not hold a secret. ${NEW_SECRET}`);
  if (tag === '!secret' && isInList(path))
    throw new FieldError(
      path,
      'in a list, write a secret as !sealed with its ID; "colonnade pull" writes the IDs',
    );
  if (tag === '!generate' && stateOf(marker) !== undefined)
    throw new FieldError(path, 'a recipe in a file must not include state');
}

function findKept(source: PillarRecord | undefined, at: FoundMarker): Origin | undefined {
  if (source === undefined) return undefined;
  const outline = secretOutline(source);
  if (at.tag === '!sealed')
    return sealedIn(outline).some(({ id }) => id === idOf(at.marker))
      ? { op: 'keep', at, marker: at.marker, source }
      : undefined;
  const marker = fieldAt(outline, at.path) ?? null;
  const isThere = tagOf(marker) === (at.tag === '!secret' ? '!sealed' : at.tag);
  return isThere ? { op: 'keep', at, marker: marker as ValueObject, source } : undefined;
}

function findMoved({ moves }: Comparison, file: File, at: FoundMarker): Origin | undefined {
  for (const { source: owned, from, to } of moves.fields.get(placeOf(file.scope, file.name)) ?? []) {
    if (writePath(at.path.slice(0, to.length)) !== writePath(to)) continue;
    const { scope, pillar: source } = owned;
    const wanted = writePath([...from, ...at.path.slice(to.length)]);
    const stored = secretsIn(secretOutline(source)).find(
      ({ path, marker }) =>
        standsFor(at, marker) &&
        // List items may be reordered on the way, because they have IDs.
        (at.tag === '!sealed'
          ? writePath(path.slice(0, from.length)) === writePath(from)
          : writePath(path) === wanted),
    );
    if (stored === undefined) continue;
    const detail = `${nameSecret({ scope, name: source.name }, stored.path)} moves to ${nameSecret(file, at.path)}.`;
    return { op: 'move', at, marker: stored.marker, source, detail };
  }
  return undefined;
}

async function findOffered(
  { offeredSecrets }: Comparison,
  { file, place, found }: PillarAsk,
  at: FoundMarker,
): Promise<Origin | undefined> {
  const offered = at.tag === '!sealed' ? await offeredSecrets(place, idOf(at.marker)) : undefined;
  if (offered === undefined) return undefined;
  const { proposal, author: supplier, source, base, newPid } = offered;
  const author = supplier.tokens[0].sub;
  if (!offered.isAuthorized)
    throw new FieldError(
      at.path,
      `${author} proposed this secret in ${proposal}, but may no longer change this pillar; propose it again`,
    );
  if (findInPlace(source, file, at) === undefined)
    throw new FieldError(
      at.path,
      `proposal ${proposal} has this secret at another path, or in a hidden pillar; put the line where the proposal has it`,
    );
  const [was, is] = [base, found].map((one) => fieldAt(secretOutline(one), at.path) ?? null);
  const replaces = !isInList(at.path) && tagOf(is ?? null) === '!sealed';
  if (replaces && !valuesIdentical(was ?? null, is ?? null))
    throw new FieldError(
      at.path,
      `the secret was replaced after proposal ${proposal} was made; propose it again`,
    );
  const what = replaces ? 'is replaced by' : 'gets';
  const detail = `${nameSecret(file, at.path)} ${what} the secret that ${author} proposed in ${proposal}.`;
  return { op: 'take', at, marker: at.marker, source, detail, supplier, newPid };
}

async function restore(
  { head, baseline, notes, findSupplier }: Comparison,
  { file, found }: PillarAsk,
  past: PastSecret & { at: FoundMarker },
): Promise<Origin[]> {
  const { at, removal } = past;
  const name = nameSecret(file, at.path);
  // A host is often deleted because it was compromised, and its successor must not get what was stolen.
  if (past.outlivedMinion) {
    const why = 'is not restored, because the minion was deleted in between';
    if (at.tag !== '!generate') throw new MissingSecret(at.path, `the earlier secret ${why}. ${NEW_SECRET}`);
    notes.push(`${name} gets a new value. Its earlier value ${why}.`);
    return [];
  }
  if (at.tag === '!generate' && head.drop_generated?.includes(writeReference(file.name, at.path))) {
    notes.push(
      `${name} gets a new value. To restore its earlier value instead, remove it from drop_generated.`,
    );
    return [];
  }
  const when = `at ${viewTime(removal.updatedAtMs)} (clock ${removal.tick})`;
  const replaces = !isInList(at.path) && tagOf(fieldAt(secretOutline(found), at.path) ?? null) === '!sealed';
  const what = `${replaces ? 'replaced' : 'removed'} by ${removal.updatedBy} ${when}`;
  if (past.wasApplied) {
    const supplier = at.tag === '!generate' ? undefined : await findSupplier(past.source, idOf(past.marker));
    const supplied = supplier === undefined ? '' : `supplied by ${supplier.tokens[0].sub}, and `;
    const ended = `${replaces ? 'replaced' : 'removed'} when ${removal.updatedBy}'s commit was applied ${when}`;
    const detail = `${name} is restored from the history. It was ${supplied}${ended}.`;
    return [{ op: 'restore', ...past, supplier, detail }];
  }
  // A secret that someone removed by hand may have leaked, so no commit brings it back.
  if (at.tag === '!generate') {
    notes.push(`${name} gets a new value. Its earlier value was ${what}, and is not restored.`);
    return [];
  }
  // The usual search for drift misses a replacement, because both sides have the file form `!secret`.
  if (!knows(baseline, removal.tick) && (replaces || found === undefined))
    throw new FieldError(at.path, `the secret was ${what}`, 'drift');
  throw new MissingSecret(
    at.path,
    `the secret was ${what}, and files restore only what an apply removed. If it is still safe to use, bring it back with "colonnade pillar restore", and then pull`,
  );
}

function explainMissing(
  { suggester }: Comparison,
  file: File,
  at: FoundMarker,
  isPurged: boolean,
): FieldError {
  const suggestion = suggester.forNew({ ...at, scope: file.scope, name: file.name });
  const what =
    at.tag === '!secret'
      ? 'no secret is stored at this path'
      : 'neither this pillar nor an open proposal for it has a secret with this ID';
  if (suggestion !== undefined) return new MissingSecret(at.path, `${what}. ${suggestion}`);
  const purged = isPurged ? ', and its history was purged, so none can be restored' : '';
  const advice =
    at.tag === '!secret'
      ? `If it was renamed or moved, list it under "moved" in estate.yaml. ${NEW_SECRET}`
      : 'If its proposal was closed or has expired, propose it again. If it was replaced, run "colonnade pull"';
  return new MissingSecret(at.path, `${what}${purged}. ${advice}`);
}
