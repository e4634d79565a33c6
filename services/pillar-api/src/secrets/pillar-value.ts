import {
  ColonnadeError,
  decodeTree,
  type Enc,
  hasEncMarker,
  hasNestedEncMarker,
  LIMITS,
  zEnc,
} from '@colonnade/contracts';
import { checkValue, toCanonicalBytes, type Value } from '@colonnade/value';
import { fromValueError } from '../http/body.ts';

const FIELD = 'value';
/** Bytes that GCM adds to the plaintext. */
const TAG_BYTES = 16;

/**
 * Checks a plaintext value before it is stored or encrypted.
 * @throws ColonnadeError `value_invalid` if it is too deep, too large or contains a `$enc` key
 */
export function checkPlainValue(value: Value): void {
  checkShape(value);
  if (hasEncMarker(value) || hasNestedEncMarker(value)) {
    throw invalidValueError(
      'the key "$enc" marks a sealed value and is allowed only at the top of a new secret',
    );
  }
  const bytes = toCanonicalBytes(value).length;
  if (bytes > LIMITS.valueBytes)
    throw invalidValueError(`it has ${bytes} bytes, more than ${LIMITS.valueBytes}`);
}

/**
 * Whether a value arrived encrypted, meaning that it has a top-level `$enc` key.
 * @throws ColonnadeError `value_invalid` if that is malformed, misplaced or too large
 */
export function isSealedValue(value: Value): boolean {
  checkShape(value);
  if (!hasEncMarker(value)) return false;
  const { ct_b64 } = decodeEnc(value).$enc;
  const bytes = Buffer.byteLength(ct_b64, 'base64') - TAG_BYTES;
  if (bytes > LIMITS.valueBytes)
    throw invalidValueError(`it holds ${bytes} bytes, more than ${LIMITS.valueBytes}`);
  return true;
}

function decodeEnc(value: Value): Enc {
  try {
    return decodeTree(zEnc, value);
  } catch (error) {
    throw invalidValueError('it is not a well-formed "$enc" object of version 1', error);
  }
}

function checkShape(value: Value): void {
  try {
    checkValue(value, { maxDepth: LIMITS.valueDepth });
  } catch (error) {
    throw fromValueError(error, FIELD, FIELD);
  }
}

function invalidValueError(reason: string, cause?: unknown): ColonnadeError {
  return new ColonnadeError(
    'value_invalid',
    `${FIELD}: ${reason}`,
    cause === undefined ? { field: FIELD } : { field: FIELD, cause },
  );
}
