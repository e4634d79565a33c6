import { type CallContext, ColonnadeError, type Outline, type PillarContext } from '@colonnade/contracts';
import type { ValueType } from '@colonnade/value';
import { type Value, ValueError } from '@colonnade/value';
import {
  describeFieldPath,
  findField,
  getGeneratedValue,
  getMarkerContent,
  getMarkerTag,
  isMarker,
  listMarkers,
  listSealedFields,
  mapMarkers,
  outlineToValue,
  parsePath,
} from '@colonnade/value/outline';
import type { Principal } from '../../auth/authenticate.ts';
import type { KmsClient } from '../../kms/kms.ts';
import { fetchSecretTypes } from '../secret-types.ts';

/**
 * Returns a field of an outline with its secrets decrypted, along with their IDs. References remain markers. A field
 * without markers or numeric keys is returned as a plain value.
 * @param field a path, or empty for the whole outline
 * @throws ColonnadeError `unprocessable` | `conflict` if it contains no secret field | errors from crypto-kms
 */
export async function revealField(
  kms: Pick<KmsClient, 'openFields'>,
  { principal, call }: { principal: Principal; call: CallContext },
  pillar: PillarContext & { value: Value },
  outline: Outline,
  field: string,
): Promise<{ value: Value; ids: string[] }> {
  const resolvedOutline = mapMarkers(
    outline.value,
    ({ tag, marker }) => (tag === '!generate' && getGeneratedValue(marker)) || marker,
  );
  const keys = parseFieldPath(field);
  const match = findField(resolvedOutline, keys);
  if (match === undefined)
    throw new ColonnadeError('unprocessable', `field: the pillar has no field ${describeFieldPath(keys)}`, {
      field: 'field',
    });
  const ids = [...new Set(listSealedFields(match.value).map(({ id }) => id))];
  if (ids.length === 0)
    throw new ColonnadeError('conflict', `${describeFieldPath(keys)} ${explainMissingSecret(match.value)}`);
  const plaintexts = await kms.openFields(principal, pillar, ids, call);
  const filled = mapMarkers(match.value, ({ tag, marker }) =>
    tag === '!sealed' ? (plaintexts[getMarkerContent(marker) as string] ?? null) : marker,
  );
  return { value: outlineToValue(filled) ?? filled, ids };
}

/**
 * Returns a secret field's type. The result is null if the field is not secret, holds bytes or a large integer, or
 * crypto-kms cannot tell.
 */
export async function findSecretFieldType(
  kms: Pick<KmsClient, 'types'>,
  pillar: PillarContext & { value: Value },
  outline: Outline,
  path: string,
  call: CallContext,
): Promise<ValueType | null> {
  const marker = findField(outline.value, parseFieldPath(path))?.value;
  if (!isMarker(marker) || getMarkerTag(marker) !== '!sealed') return null;
  const [type = null] = await fetchSecretTypes(
    kms,
    [{ context: pillar, value: pillar.value, field: String(getMarkerContent(marker)) }],
    call,
  );
  return type === 'mapping' ? null : type;
}

/** @throws ColonnadeError `unprocessable` */
export function parseFieldPath(field: string): string[] {
  try {
    return parsePath(field);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw new ColonnadeError('unprocessable', `field: ${error.message}`, { field: 'field' });
  }
}

function explainMissingSecret(field: Value): string {
  const tags = new Set(listMarkers(field).map(({ tag }) => tag));
  if (tags.has('!generate')) return "is generated for each minion: reveal a minion's own value";
  if (tags.has('!secret-ref') || tags.has('!secret-text'))
    return 'only refers to a secret: reveal its target';
  return 'contains no secret field; read the pillar to see its value';
}
