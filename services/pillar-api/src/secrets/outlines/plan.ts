import { randomBytes } from 'node:crypto';
import {
  ColonnadeError,
  decodeTree,
  hasEncMarker,
  hasNestedEncMarker,
  LIMITS,
  MERGE_OPTIONS,
  type PillarContext,
  type Recipe,
  zRecipe,
} from '@colonnade/contracts';
import { kindOf } from '@colonnade/policies';
import { objectOf, orderedText, type Value, ValueError, type ValueObject } from '@colonnade/value';
import {
  checkOutline,
  contentOf,
  type Found,
  mapMarkers,
  markerOf,
  markersIn,
  recipeOf,
  sealedIn,
  showPath,
  stateOf,
  withState,
} from '@colonnade/value/outline';
import { fillFacts, isOtherCertificate, retireValue } from './made.ts';

/** What a write of an outline needs from crypto-kms. It is computed without it. */
export type OutlinePlan = {
  /** With `!sealed` for each secret field, and a state in each `!generate`. */
  outline: Value;
  /** New secret fields. */
  set: { id: string; value: Value }[];
  /** The recipes whose shared value is to be made, with their markers in `outline`. */
  generate: { recipe: Recipe; marker: ValueObject }[];
  /** The CAs of new and changed certificates for each minion, which are made later. */
  authorities: string[];
};

function newFieldId(): string {
  return randomBytes(6).toString('hex');
}

/**
 * Compares an outline that a client sent with the stored one.
 * @param stored null: the pillar is new, or has no outline
 * @throws ColonnadeError `value_invalid`, which names the path
 */
export function planOutline(sent: Value, stored: Value): OutlinePlan {
  checkSent(sent);
  const before = new Map(markersIn(stored).map((found) => [JSON.stringify(found.path), found]));
  const storedIds = new Set(sealedIn(stored).map(({ id }) => id));
  const plan: Omit<OutlinePlan, 'outline'> = { set: [], generate: [], authorities: [] };
  const outline = mapMarkers(sent, (found) => {
    const { tag, marker, path } = found;
    const was = before.get(JSON.stringify(path));
    if (tag === '!generate') return planRecipe(found, was, plan);
    if (tag === '!sealed' && !storedIds.has(contentOf(marker) as string))
      throw refuse(
        found,
        'this pillar has no secret field with this id any more; read it again, or use !secret',
      );
    if (tag !== '!secret') return marker;
    if (contentOf(marker) === null) return keptField(found, was);
    const id = newFieldId();
    plan.set.push({ id, value: contentOf(marker) });
    return markerOf('!sealed', id);
  });
  return { ...plan, outline };
}

/** Checks the form of an outline that a client sent. @throws ColonnadeError `value_invalid` */
export function checkSent(sent: Value): void {
  try {
    checkOutline(sent, LIMITS.valueDepth);
  } catch (thrown) {
    throw thrown instanceof ValueError ? invalidOutline(thrown.message) : thrown;
  }
  if (hasEncMarker(sent) || hasNestedEncMarker(sent))
    throw invalidOutline('the key "$enc" marks a sealed value, and is not allowed in an outline');
}

/** In a list, the position does not tell whose secret it is. */
function keptField(found: Found, was: Found | undefined): Value {
  if (found.path.some((step) => typeof step === 'number'))
    throw refuse(
      found,
      'an empty !secret cannot stand in a list; keep the field with its !sealed ID, or give its text',
    );
  if (was?.tag === '!sealed') return was.marker;
  throw refuse(found, 'an empty !secret keeps a stored secret field, and there is none here; give its text');
}

/** A value stays while its path, `type` and `per` stay. The state that a client sends does not count. */
function planRecipe(found: Found, was: Found | undefined, plan: Omit<OutlinePlan, 'outline'>): Value {
  const options = recipeOf(found.marker);
  const recipe = readRecipe(found);
  const earlier = was?.tag === '!generate' ? was.marker : undefined;
  const isSame = earlier && recipeOf(earlier).type === recipe.type && recipeOf(earlier).per === recipe.per;
  const kept = isSame ? stateOf(earlier) : undefined;
  const marker = withState(options, kept ?? objectOf([['id', newFieldId()]]));
  if (earlier && kept && !isOtherCertificate(earlier, marker)) return marker;
  if (recipe.per === 'minion') {
    if (recipe.type === 'certificate') plan.authorities.push(recipe.ca);
    return marker;
  }
  const emptied = retireValue(marker);
  plan.generate.push({ recipe, marker: emptied });
  return emptied;
}

/** @throws ColonnadeError `value_invalid` */
export function readRecipe(found: Pick<Found, 'path' | 'marker'>): Recipe {
  try {
    const recipe = decodeTree(zRecipe, recipeOf(found.marker));
    fillFacts(recipe, { minion: 'm', host: 'h', master: 'm' });
    return recipe;
  } catch (thrown) {
    throw thrown instanceof ColonnadeError ? refuse(found, `!generate: ${thrown.message}`) : thrown;
  }
}

/** @throws ColonnadeError `unprocessable` for the pillars that must stay literal */
export function requireOutlinePlace({ tgtType, name }: PillarContext): void {
  const isOfTask = tgtType === 'task' || tgtType === 'task_tpl';
  const kind = kindOf(name);
  const what = isOfTask
    ? 'a pillar of a task or template'
    : name === MERGE_OPTIONS
      ? name
      : kind && `a ${kind}`;
  if (what === undefined) return;
  const why = `outline: ${what} cannot be hidden, or have secret fields, references or number keys`;
  throw new ColonnadeError('unprocessable', why, { field: 'outline' });
}

/** Bytes that GCM adds to a plaintext. */
const TAG_BYTES = 16;

/** The outline's escaped text and the plaintext share the limit of a value. @throws ColonnadeError `value_invalid` */
export function checkStoredSize(stored: Value): void {
  const { $enc, $outline = null } = stored as { $enc: { ct_b64: string }; $outline?: string };
  const bytes =
    Buffer.byteLength(orderedText($outline)) + Buffer.byteLength($enc.ct_b64, 'base64') - TAG_BYTES;
  if (bytes > LIMITS.valueBytes)
    throw invalidOutline(`with its secret fields it has ${bytes} bytes, more than ${LIMITS.valueBytes}`);
}

function refuse({ path }: Pick<Found, 'path'>, why: string): ColonnadeError {
  return invalidOutline(`${showPath(path)}: ${why}`);
}

function invalidOutline(why: string): ColonnadeError {
  return new ColonnadeError('value_invalid', `outline: ${why}`, { field: 'outline' });
}
