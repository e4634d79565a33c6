import { ColonnadeError } from '@colonnade/contracts';

export type Preconditions = { ifMatch: '*' | readonly string[] | undefined; ifNoneMatch: '*' | undefined };

/**
 * Builds a record's ETag from its ID, the estate's incarnation and the tick of its last change. ETags never repeat,
 * because a recreated record has a new pid or a later tick, and a restored estate has a new incarnation.
 */
export function buildEtag(id: string, incarnation: string, tick: number): string {
  return `"${encodeURIComponent(id)}.${incarnation.slice(0, 8)}.${tick}"`;
}

const TAG_LIST = /^(?:W\/)?"[\x21\x23-\x7e]*"(?:\s*,\s*(?:W\/)?"[\x21\x23-\x7e]*")*$/u;

/** @throws ColonnadeError `bad_request` */
export function parsePreconditions(
  ifMatch: string | undefined,
  ifNoneMatch: string | undefined,
): Preconditions {
  if (ifNoneMatch !== undefined && ifNoneMatch.trim() !== '*') {
    throw new ColonnadeError('bad_request', 'only If-None-Match: * is supported', { field: 'If-None-Match' });
  }
  return {
    ifMatch: ifMatch === undefined ? undefined : parseTags(ifMatch.trim(), 'If-Match'),
    ifNoneMatch: ifNoneMatch === undefined ? undefined : '*',
  };
}

/**
 * Returns the ETags of a conditional GET. They are compared weakly, because a proxy that compresses the answer marks them
 * as weak.
 * @throws ColonnadeError `bad_request`
 */
export function parseKnownEtags(ifNoneMatch: string | undefined): string[] {
  const tags = ifNoneMatch === undefined ? '*' : parseTags(ifNoneMatch.trim(), 'If-None-Match');
  return tags === '*' ? [] : tags.map((tag) => tag.replace(/^W\//u, ''));
}

function parseTags(text: string, field: string): '*' | readonly string[] {
  if (text === '*') return '*';
  if (!TAG_LIST.test(text)) {
    throw new ColonnadeError('bad_request', `${field} is not a list of quoted ETags`, { field });
  }
  return text.split(/\s*,\s*/u);
}

/** @throws ColonnadeError `precondition_required` if If-Match is missing */
export function requireIfMatch(conditions: Preconditions): void {
  if (conditions.ifMatch !== undefined) return;
  const message =
    "send If-Match with the ETag that you read, so that you do not overwrite someone else's change";
  throw new ColonnadeError('precondition_required', message, { field: 'If-Match' });
}

/** Weak tags never match (RFC 9110, strong comparison). @throws ColonnadeError `precondition_required` or `precondition_failed` */
export function checkIfMatch(conditions: Preconditions, etag: string): void {
  requireIfMatch(conditions);
  if (conditions.ifMatch === '*' || conditions.ifMatch?.includes(etag)) return;
  throw new ColonnadeError('precondition_failed', 'it has changed since you read it: read it again', {
    field: 'If-Match',
  });
}

/**
 * Checks the preconditions of a PUT that creates or updates a record, so that nobody overwrites a version they have not
 * read.
 * @param etag undefined if the record does not exist
 * @throws ColonnadeError `precondition_required` or `precondition_failed`
 */
export function checkPutPreconditions(
  noun: string,
  conditions: Preconditions,
  etag: string | undefined,
  verb = 'create',
): void {
  if (etag !== undefined && conditions.ifNoneMatch !== undefined) {
    throw new ColonnadeError('precondition_failed', `the ${noun} exists`, { field: 'If-None-Match' });
  }
  if (etag !== undefined) {
    checkIfMatch(conditions, etag);
    return;
  }
  if (conditions.ifMatch !== undefined) {
    throw new ColonnadeError('precondition_failed', `the ${noun} does not exist`, { field: 'If-Match' });
  }
  if (conditions.ifNoneMatch === undefined) {
    const message = `the ${noun} does not exist: send If-None-Match: * to ${verb} it`;
    throw new ColonnadeError('precondition_required', message, { field: 'If-None-Match' });
  }
}

/** Turns `already_exists` into the failed precondition that a client with If-None-Match: * expects. */
export function toCreatePreconditionError(error: unknown, conditions: Preconditions): unknown {
  if (conditions.ifNoneMatch === undefined || !(error instanceof ColonnadeError)) return error;
  if (error.code !== 'already_exists') return error;
  return new ColonnadeError('precondition_failed', error.message, { field: 'If-None-Match', cause: error });
}
