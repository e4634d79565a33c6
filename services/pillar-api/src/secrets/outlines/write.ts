import {
  type CallContext,
  ColonnadeError,
  getSealedPart,
  isWholeSecret,
  joinOutline,
  type PillarContext,
  readOutline,
} from '@colonnade/contracts';
import { assertOutlineAllowed, assertValidOutline } from '@colonnade/merge';
import { stringifyCanonical, type Value } from '@colonnade/value';
import {
  getMarkerTag,
  isMarker,
  isScalarTag,
  listSealedFields,
  outlineToValue,
  valueToOutline,
} from '@colonnade/value/outline';
import type { Principal } from '../../auth/authenticate.ts';
import { requirePermissionOn } from '../../auth/rights.ts';
import type { KmsClient } from '../../kms/kms.ts';
import { checkPlainValue } from '../pillar-value.ts';
import { fillGeneratedValues, resolveRecipeForScope } from './generated-state.ts';
import { checkStoredOutlineSize, type OutlineSecretsPlan, planOutlineSecrets } from './plan.ts';

type StoredValue = { value: Value; isSecret: boolean };

export type PreparedOutline = StoredValue & {
  /** Whether the history's values must be purged, because a new secret field was plain in the previous version. */
  purgesHistory: boolean;
  /** The new secret fields, in plaintext. */
  fields: OutlineSecretsPlan['set'];
};

/**
 * Prepares a client's outline for storage. A visible outline without markers becomes a plain value. Changing only plain
 * fields does not need crypto-kms.
 * @param stored the pillar's current value, or undefined if it is new
 * @throws ColonnadeError `value_invalid` | `unprocessable` | `forbidden` | errors from crypto-kms
 */
export async function prepareOutline(
  kms: Pick<KmsClient, 'changeFields' | 'listAuthorities'>,
  { principal, call }: { principal: Principal; call: CallContext },
  context: PillarContext,
  stored: StoredValue | undefined,
  input: { outline: Value; hidden?: boolean | undefined },
): Promise<PreparedOutline> {
  assertValidOutline(input.outline);
  // Replacing a whole secret with an outline needs the same permission as `unseal`.
  if (stored !== undefined && isWholeSecret(stored))
    await requirePermissionOn(principal, 'secret:reveal', context);
  const before = stored && readOutline(stored.value);
  const hidden = input.hidden ?? before?.hidden ?? false;
  const plan = planOutlineSecrets(input.outline, before?.value ?? null);

  const plain = hidden ? undefined : outlineToValue(plan.outline);
  if (plain !== undefined) {
    checkPlainValue(plain);
    return { value: plain, isSecret: false, purgesHistory: false, fields: [] };
  }
  assertOutlineAllowed(context);
  await assertCertificateAuthoritiesExist(kms, plan.authorities, call);
  const { enc, outline } = await sealFields(kms, context, before && stored?.value, plan, call);
  const value = joinOutline(enc, { value: outline, hidden });
  checkStoredOutlineSize(value);
  return { value, isSecret: true, purgesHistory: wasStoredAsPlain(plan.set, stored), fields: plan.set };
}

/**
 * Carries out a plan, returning the new `$enc` and the outline with its generated values.
 * @param stored the current value, if it has an outline
 */
export async function sealFields(
  kms: Pick<KmsClient, 'changeFields'>,
  context: PillarContext,
  stored: Value | undefined,
  { outline, set, generate }: OutlineSecretsPlan,
  call: CallContext,
): Promise<{ enc: Value; outline: Value }> {
  const storedIds = new Set(readOutline(stored ?? null)?.sealed.map(({ id }) => id));
  const ids = [...new Set(listSealedFields(outline).map(({ id }) => id))].filter((id) => storedIds.has(id));
  const isSame = set.length === 0 && generate.length === 0 && ids.length === storedIds.size;
  if (stored !== undefined && isSame) return { enc: stored, outline };
  const keep = ids.length === 0 ? undefined : { enc: getSealedPart(stored ?? null), ids };
  const recipes = generate.map(({ recipe }) => resolveRecipeForScope(recipe, context));
  const [{ enc = null, made = [] } = {}] = await kms.changeFields(
    [{ context, keep, set, generate: recipes }],
    call,
  );
  const markers = generate.map(({ marker }) => marker);
  return { enc, outline: fillGeneratedValues(outline, markers, made) };
}

/**
 * A recipe with an unknown CA would make the merge fail for all its minions.
 * @throws ColonnadeError `unprocessable`
 */
export async function assertCertificateAuthoritiesExist(
  kms: Pick<KmsClient, 'listAuthorities'>,
  names: readonly string[],
  call: CallContext,
) {
  const authorityNames = names.length === 0 ? [] : (await kms.listAuthorities(call)).map(({ name }) => name);
  const unknownName = names.find((name) => !authorityNames.includes(name));
  if (unknownName === undefined) return;
  const reason = `outline: a certificate names a CA that does not exist, ${JSON.stringify(unknownName)}; "colonnade ca list" shows the CAs, and "colonnade ca create" creates one`;
  throw new ColonnadeError('unprocessable', reason, { field: 'outline' });
}

/** Whether a new secret equals a plain value in the last version. */
export function wasStoredAsPlain(set: OutlineSecretsPlan['set'], stored: StoredValue | undefined): boolean {
  if (stored === undefined || set.length === 0 || isWholeSecret(stored)) return false;
  return set.some(createPlainValueMatcher(readOutline(stored.value)?.value ?? valueToOutline(stored.value)));
}

/** Returns a function that tests whether a secret field equals a plain value in this outline. */
export function createPlainValueMatcher(outline: Value): (field: { value: Value }) => boolean {
  const plainScalars = new Set(listScalars(outline));
  return ({ value }) => plainScalars.has(formatScalar(value));
}

function listScalars(outline: Value): string[] {
  if (typeof outline !== 'object' || outline === null || isScalarTag(getMarkerTag(outline)))
    return [formatScalar(outline)];
  return isMarker(outline) ? [] : Object.values(outline).flatMap(listScalars);
}

/**
 * Converts a scalar to text for comparison, because `!secret 1234` is a string in YAML even if the plain field was a
 * number.
 */
function formatScalar(scalar: Value): string {
  return typeof scalar === 'string' ? scalar : stringifyCanonical(scalar);
}
