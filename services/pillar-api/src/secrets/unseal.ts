import { type CallContext, ColonnadeError, type Outline, readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import {
  describeFieldPath,
  findField,
  getMarkerContent,
  listMarkers,
  mapMarkers,
  markScalarsSecret,
  type PathStep,
  setField,
  stripGeneratedState,
  valueToOutline,
} from '@colonnade/value/outline';
import type { Principal } from '../auth/authenticate.ts';
import { createFieldError } from '../estate/field-error.ts';
import type { KmsClient } from '../kms/kms.ts';
import { parseFieldPath } from './outlines/reveal.ts';
import { prepareOutline } from './outlines/write.ts';
import { checkPlainValue } from './pillar-value.ts';
import { decryptStoredValue } from './seal.ts';

type Caller = { principal: Principal; call: CallContext };
/** The secrets to decrypt: those at and below `field`, except for those at and below the paths in `except`. */
type Selection = { field?: string | undefined; except?: readonly string[] | undefined };

/**
 * Returns what a secret pillar stores once the selected secrets are plain. It uses the caller's grant.
 * @throws ColonnadeError `conflict` | `unprocessable` | `value_invalid` | errors from crypto-kms
 */
export async function unsealValue(
  kms: KmsClient,
  caller: Caller,
  pillar: PillarRecord,
  { field, except = [] }: Selection,
): Promise<Pick<PillarRecord, 'value' | 'isSecret'>> {
  const storedOutline = readOutline(pillar.value);
  let outline: Value;
  if (storedOutline !== undefined)
    outline = await decryptSelectedFields(kms, caller, pillar, storedOutline, { field, except });
  else {
    if (field !== undefined)
      throw new ColonnadeError('conflict', 'this pillar is encrypted as a whole: unseal it without a field');
    const value = await decryptStoredValue(kms, caller, pillar);
    checkPlainValue(value);
    if (except.length === 0) return { value, isSecret: false };
    const plainOutline = valueToOutline(value);
    outline = except.reduce(
      (result, path) =>
        setField(result, parseFieldPath(path), markScalarsSecret(requireField(plainOutline, path).value)),
      plainOutline,
    );
  }
  const { value, isSecret } = await prepareOutline(kms, caller, pillar, pillar, { outline });
  return { value, isSecret };
}

async function decryptSelectedFields(
  kms: KmsClient,
  { principal, call }: Caller,
  pillar: PillarRecord,
  { value: outline }: Outline,
  { field = '', except = [] }: Selection,
): Promise<Value> {
  const createPathMatcher = (rootPath: string) => {
    const steps = requireField(outline, rootPath).path;
    return (path: readonly PathStep[]) => steps.every((step, i) => path[i] === step);
  };
  const isUnderField = createPathMatcher(field);
  const exceptions = except.map(createPathMatcher);
  const isSelected = ({ tag, path }: { tag: string; path: readonly PathStep[] }) =>
    tag === '!sealed' && isUnderField(path) && !exceptions.some((isExcepted) => isExcepted(path));
  const selected = listMarkers(outline).filter(isSelected);
  if (selected.length === 0) throw new ColonnadeError('conflict', 'there is no secret field to unseal');
  const ids = new Set(selected.map(({ marker }) => String(getMarkerContent(marker))));
  const plaintexts = await kms.openFields(principal, pillar, [...ids], call);
  return stripGeneratedState(
    mapMarkers(outline, (foundMarker) =>
      isSelected(foundMarker)
        ? (plaintexts[String(getMarkerContent(foundMarker.marker))] ?? null)
        : foundMarker.marker,
    ),
  );
}

function requireField(outline: Value, path: string) {
  const keys = parseFieldPath(path);
  const match = findField(outline, keys);
  if (match === undefined)
    throw createFieldError('field', `the pillar has no field ${describeFieldPath(keys)}`);
  return match;
}
