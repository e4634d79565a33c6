import { createHash } from 'node:crypto';
import { ColonnadeError, decodeTree, type ErrorCode, LIMITS } from '@colonnade/contracts';
import { parseValue, type Value, ValueError, type ValueErrorCode } from '@colonnade/value';
import type { z } from 'zod';

/** A parsed body and the hex SHA-256 of its bytes. */
export type ParsedBody = { tree: Value; sha256: string };

/** Malformed JSON gets 400. Valid JSON with a value that cannot be stored gets 422. */
const CODES: Readonly<Record<ValueErrorCode, ErrorCode>> = {
  syntax: 'bad_request',
  duplicate_key: 'bad_request',
  invalid_utf8: 'bad_request',
  too_large: 'too_large',
  too_deep: 'value_invalid',
  number_range: 'value_invalid',
  lone_surrogate: 'value_invalid',
  not_a_value: 'value_invalid',
};

/**
 * Parses a request body strictly, keeping integers, floats and strings distinct.
 * @returns undefined for an empty body, because the route decides whether it needs one
 * @throws ColonnadeError `bad_request`, `too_large` or `value_invalid`, with the error's position in its cause
 */
export function parseBody(bytes: Buffer): ParsedBody | undefined {
  if (bytes.length === 0) return undefined;
  try {
    const tree = parseValue(bytes, { maxDepth: LIMITS.messageDepth, maxBytes: LIMITS.httpBodyBytes });
    return { tree, sha256: createHash('sha256').update(bytes).digest('hex') };
  } catch (error) {
    throw fromValueError(error, 'the body is not acceptable JSON');
  }
}

/** Converts a ValueError to a ColonnadeError, and returns any other error unchanged. */
export function fromValueError(error: unknown, context: string, field?: string): unknown {
  if (!(error instanceof ValueError)) return error;
  const options = field === undefined ? { cause: error } : { cause: error, field };
  return new ColonnadeError(CODES[error.code], `${context}: ${error.message}`, options);
}

/**
 * Decodes parsed input against a schema.
 * @throws ColonnadeError `unprocessable`, naming the invalid fields
 */
export function decodeInput<S extends z.ZodType>(schema: S, tree: unknown): z.output<S> {
  try {
    return decodeTree(schema, tree);
  } catch (error) {
    if (!(error instanceof ColonnadeError) || error.code !== 'bad_request') throw error;
    const { message, field } = error;
    throw new ColonnadeError('unprocessable', message, { field, cause: error });
  }
}

/** Whether a JSON body is uncompressed and its charset is UTF-8 or unspecified. */
export function isUncompressedUtf8Body(
  contentType: string | undefined,
  contentEncoding: string | undefined,
): boolean {
  const charset = /;\s*charset\s*=\s*"?([^";\s]+)/iu.exec(contentType ?? '')?.[1];
  if (charset !== undefined && !/^utf-?8$/iu.test(charset)) return false;
  return contentEncoding === undefined || contentEncoding === 'identity';
}
