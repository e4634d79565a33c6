import { randomBytes } from 'node:crypto';
import { type GeneratedValueRecipe, LIMITS } from '@colonnade/contracts';
import {
  assertValidOutline,
  createMarkerError,
  createOutlineError,
  parseGenerateRecipe,
} from '@colonnade/merge';
import { stringifyOrdered, toOrderedObject, type Value, type ValueObject } from '@colonnade/value';
import {
  buildGenerateMarker,
  createMarker,
  type FoundMarker,
  getGeneratedState,
  getMarkerContent,
  getRecipe,
  listMarkers,
  listSealedFields,
  mapMarkers,
} from '@colonnade/value/outline';
import { isDifferentCertificateRecipe, retireGeneratedValue } from './generated-state.ts';

/** The work that crypto-kms must do to write an outline. Planning it does not involve crypto-kms. */
export type OutlineSecretsPlan = {
  /** The outline with `!sealed` for each secret field and a state in each `!generate`. */
  outline: Value;
  /** New secret fields. */
  set: { id: string; value: Value }[];
  /** The recipes that need a shared value generated, each with its marker in `outline`. */
  generate: { recipe: GeneratedValueRecipe; marker: ValueObject }[];
  /** The CAs of new and changed per-minion certificates, which are issued later. */
  authorities: string[];
};

function newFieldId(): string {
  return randomBytes(6).toString('hex');
}

/**
 * Compares a client's outline with the stored one.
 * @param storedOutline null if the pillar is new or has no outline
 * @throws ColonnadeError `value_invalid`, naming the path
 */
export function planOutlineSecrets(sentOutline: Value, storedOutline: Value): OutlineSecretsPlan {
  assertValidOutline(sentOutline);
  const storedMarkers = new Map(
    listMarkers(storedOutline).map((foundMarker) => [JSON.stringify(foundMarker.path), foundMarker]),
  );
  const storedIds = new Set(listSealedFields(storedOutline).map(({ id }) => id));
  const plan: Omit<OutlineSecretsPlan, 'outline'> = { set: [], generate: [], authorities: [] };
  const outline = mapMarkers(sentOutline, (foundMarker) => {
    const { tag, marker, path } = foundMarker;
    const storedMarker = storedMarkers.get(JSON.stringify(path));
    if (tag === '!generate') return planRecipe(foundMarker, storedMarker, plan);
    if (tag === '!sealed' && !storedIds.has(getMarkerContent(marker) as string))
      throw createMarkerError(
        foundMarker,
        'this pillar no longer has a secret field with this ID; read the pillar again, or use !secret',
      );
    if (tag !== '!secret') return marker;
    if (getMarkerContent(marker) === null) return resolveEmptySecret(foundMarker, storedMarker);
    const id = newFieldId();
    plan.set.push({ id, value: getMarkerContent(marker) });
    return createMarker('!sealed', id);
  });
  return { ...plan, outline };
}

/**
 * Resolves an empty `!secret` to the stored field. This is not allowed in a list, where a position doesn't identify a
 * secret.
 */
function resolveEmptySecret(foundMarker: FoundMarker, storedMarker: FoundMarker | undefined): Value {
  if (foundMarker.path.some((step) => typeof step === 'number'))
    throw createMarkerError(
      foundMarker,
      'an empty !secret is not allowed in a list; keep the field with its !sealed ID, or provide its value',
    );
  if (storedMarker?.tag === '!sealed') return storedMarker.marker;
  throw createMarkerError(
    foundMarker,
    'an empty !secret keeps a stored secret field, but there is none here; provide its value',
  );
}

/**
 * A generated value is kept as long as its path, `type` and `per` are unchanged. Any state that the client sends is
 * ignored.
 */
function planRecipe(
  foundMarker: FoundMarker,
  storedMarker: FoundMarker | undefined,
  plan: Omit<OutlineSecretsPlan, 'outline'>,
): Value {
  const options = getRecipe(foundMarker.marker);
  const recipe = parseGenerateRecipe(foundMarker);
  const previousMarker = storedMarker?.tag === '!generate' ? storedMarker.marker : undefined;
  const isSame =
    previousMarker &&
    getRecipe(previousMarker).type === recipe.type &&
    getRecipe(previousMarker).per === recipe.per;
  const keptState = isSame ? getGeneratedState(previousMarker) : undefined;
  const marker = buildGenerateMarker(options, keptState ?? toOrderedObject([['id', newFieldId()]]));
  if (previousMarker && keptState && !isDifferentCertificateRecipe(previousMarker, marker)) return marker;
  if (recipe.per === 'minion') {
    if (recipe.type === 'certificate') plan.authorities.push(recipe.ca);
    return marker;
  }
  const emptiedMarker = retireGeneratedValue(marker);
  plan.generate.push({ recipe, marker: emptiedMarker });
  return emptiedMarker;
}

/** Bytes that GCM adds to a plaintext. */
const TAG_BYTES = 16;

/**
 * The escaped outline and the secret plaintext together must fit the size limit for a value.
 * @throws ColonnadeError `value_invalid`
 */
export function checkStoredOutlineSize(stored: Value): void {
  const { $enc, $outline = null } = stored as { $enc: { ct_b64: string }; $outline?: string };
  const bytes =
    Buffer.byteLength(stringifyOrdered($outline)) + Buffer.byteLength($enc.ct_b64, 'base64') - TAG_BYTES;
  if (bytes > LIMITS.valueBytes)
    throw createOutlineError(
      `its size including secret fields is ${bytes} bytes, more than ${LIMITS.valueBytes}`,
    );
}
