import { type Call, ColonnadeError, type Outline, readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import {
  contentOf,
  findField,
  mapMarkers,
  markersIn,
  outlineOf,
  type Step,
  sealScalars,
  setField,
  showPath,
  withoutState,
} from '@colonnade/value/outline';
import type { Principal } from '../auth/authenticate.ts';
import { refuse } from '../estate/refuse.ts';
import type { Kms } from '../kms/kms.ts';
import { readFieldPath } from './outlines/reveal.ts';
import { prepareOutline } from './outlines/write.ts';
import { checkPlainValue } from './pillar-value.ts';
import { openStored } from './seal.ts';

type Caller = { principal: Principal; call: Call };
/** The secrets to decrypt: those at and below `field`, except for those at and below the paths in `except`. */
type Selection = { field?: string | undefined; except?: readonly string[] | undefined };

/**
 * Returns what a secret pillar stores once the selected secrets are plain. It uses the caller's grant.
 * @throws ColonnadeError `conflict` | `unprocessable` | `value_invalid` | errors from crypto-kms
 */
export async function unsealValue(
  kms: Kms,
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
    const value = await openStored(kms, caller, pillar);
    checkPlainValue(value);
    if (except.length === 0) return { value, isSecret: false };
    const plainOutline = outlineOf(value);
    outline = except.reduce(
      (result, path) =>
        setField(result, readFieldPath(path), sealScalars(requireField(plainOutline, path).value)),
      plainOutline,
    );
  }
  const { value, isSecret } = await prepareOutline(kms, caller, pillar, pillar, { outline });
  return { value, isSecret };
}

async function decryptSelectedFields(
  kms: Kms,
  { principal, call }: Caller,
  pillar: PillarRecord,
  { value: outline }: Outline,
  { field = '', except = [] }: Selection,
): Promise<Value> {
  const createPathMatcher = (rootPath: string) => {
    const steps = requireField(outline, rootPath).path;
    return (path: readonly Step[]) => steps.every((step, i) => path[i] === step);
  };
  const [isUnderField, exceptions] = [createPathMatcher(field), except.map(createPathMatcher)];
  const isSelected = ({ tag, path }: { tag: string; path: readonly Step[] }) =>
    tag === '!sealed' && isUnderField(path) && !exceptions.some((isExcepted) => isExcepted(path));
  const selected = markersIn(outline).filter(isSelected);
  if (selected.length === 0) throw new ColonnadeError('conflict', 'there is no secret field to unseal');
  const ids = new Set(selected.map(({ marker }) => String(contentOf(marker))));
  const plaintexts = await kms.openFields(principal, pillar, [...ids], call);
  return withoutState(
    mapMarkers(outline, (foundMarker) =>
      isSelected(foundMarker)
        ? (plaintexts[String(contentOf(foundMarker.marker))] ?? null)
        : foundMarker.marker,
    ),
  );
}

function requireField(outline: Value, path: string) {
  const keys = readFieldPath(path);
  const match = findField(outline, keys);
  if (match === undefined) throw refuse('field', `the pillar has no field ${showPath(keys)}`);
  return match;
}
