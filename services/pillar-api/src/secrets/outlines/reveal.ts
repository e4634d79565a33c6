import { type Call, ColonnadeError, type Outline, type PillarContext } from '@colonnade/contracts';
import type { ValueType } from '@colonnade/value';
import { type Value, ValueError } from '@colonnade/value';
import {
  contentOf,
  findField,
  generatedValueOf,
  isMarker,
  mapMarkers,
  markersIn,
  parsePath,
  plainOf,
  sealedIn,
  showPath,
  tagOf,
} from '@colonnade/value/outline';
import type { Principal } from '../../auth/authenticate.ts';
import type { Kms } from '../../kms/kms.ts';
import { findTypes } from '../types.ts';

/**
 * Returns a field of an outline with its secrets decrypted, along with their IDs. References remain markers. A field
 * without markers or numeric keys is returned as a plain value.
 * @param field a path, or empty for the whole outline
 * @throws ColonnadeError `unprocessable` | `conflict` if it contains no secret field | errors from crypto-kms
 */
export async function revealField(
  kms: Pick<Kms, 'openFields'>,
  { principal, call }: { principal: Principal; call: Call },
  pillar: PillarContext & { value: Value },
  outline: Outline,
  field: string,
): Promise<{ value: Value; ids: string[] }> {
  const resolvedOutline = mapMarkers(
    outline.value,
    ({ tag, marker }) => (tag === '!generate' && generatedValueOf(marker)) || marker,
  );
  const keys = readFieldPath(field);
  const match = findField(resolvedOutline, keys);
  if (match === undefined)
    throw new ColonnadeError('unprocessable', `field: the pillar has no field ${showPath(keys)}`, {
      field: 'field',
    });
  const ids = [...new Set(sealedIn(match.value).map(({ id }) => id))];
  if (ids.length === 0)
    throw new ColonnadeError('conflict', `${showPath(keys)} ${explainMissingSecret(match.value)}`);
  const plaintexts = await kms.openFields(principal, pillar, ids, call);
  const filled = mapMarkers(match.value, ({ tag, marker }) =>
    tag === '!sealed' ? (plaintexts[contentOf(marker) as string] ?? null) : marker,
  );
  return { value: plainOf(filled) ?? filled, ids };
}

/**
 * Returns a secret field's type. The result is null if the field is not secret, holds bytes or a large integer, or
 * crypto-kms cannot tell.
 */
export async function findFieldType(
  kms: Pick<Kms, 'types'>,
  pillar: PillarContext & { value: Value },
  outline: Outline,
  path: string,
  call: Call,
): Promise<ValueType | null> {
  const marker = findField(outline.value, readFieldPath(path))?.value;
  if (!isMarker(marker) || tagOf(marker) !== '!sealed') return null;
  const [type = null] = await findTypes(
    kms,
    [{ context: pillar, value: pillar.value, field: String(contentOf(marker)) }],
    call,
  );
  return type === 'mapping' ? null : type;
}

/** @throws ColonnadeError `unprocessable` */
export function readFieldPath(field: string): string[] {
  try {
    return parsePath(field);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw new ColonnadeError('unprocessable', `field: ${error.message}`, { field: 'field' });
  }
}

function explainMissingSecret(field: Value): string {
  const tags = new Set(markersIn(field).map(({ tag }) => tag));
  if (tags.has('!generate')) return "is generated for each minion: reveal a minion's own value";
  if (tags.has('!secret-ref') || tags.has('!secret-text'))
    return 'only refers to a secret: reveal its target';
  return 'contains no secret field; read the pillar to see its value';
}
