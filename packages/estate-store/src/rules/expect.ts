import { ColonnadeError, missing } from '@colonnade/contracts/basics';

/**
 * Checks that a record has the expected tick.
 * @throws ColonnadeError already_exists | not_found | precondition_failed
 */
export function checkExpect(
  what: string,
  found: { tick: number } | undefined,
  expect: number | 'absent' | undefined,
): void {
  if (expect === 'absent') {
    if (found !== undefined) throw new ColonnadeError('already_exists', `the ${what} already exists`);
    return;
  }
  if (found === undefined) throw new ColonnadeError('not_found', `no such ${what}`, missing(what));
  if (expect !== undefined && expect !== found.tick) {
    throw new ColonnadeError('precondition_failed', `the ${what} has changed since it was read`);
  }
}

/**
 * Deleting a record while expecting it to be absent is a bug in the caller.
 * @throws ColonnadeError bad_request
 */
export function checkDeletable(expect: number | 'absent' | undefined): void {
  if (expect !== 'absent') return;
  throw new ColonnadeError('bad_request', 'a delete cannot expect the record to be absent');
}

/** @throws ColonnadeError precondition_failed */
export function checkUnchanged(isUnchanged: boolean): void {
  if (isUnchanged) return;
  throw new ColonnadeError(
    'precondition_failed',
    'the scope has changed since you read it, or you read it too long ago: read it again',
  );
}

/**
 * Prevents deleting a record that others depend on.
 * @throws ColonnadeError conflict, naming the dependents
 */
export function checkNoDependents(what: string, hanging: Readonly<Record<string, boolean>>): void {
  for (const [name, isThere] of Object.entries(hanging)) {
    if (!isThere) continue;
    const summary = `the ${what} has ${name}`;
    const details = { kind: what, obstacle: name.replace(/^an? /u, '').replaceAll(' ', '_'), summary };
    throw new ColonnadeError('conflict', summary, { reason: 'in_use', details });
  }
}
