import { ColonnadeError, missingRecordErrorOptions } from '@colonnade/contracts/basics';

/**
 * Checks that a record has the expected tick.
 * @throws ColonnadeError already_exists | not_found | precondition_failed
 */
export function checkExpectedTick(
  kind: string,
  record: { tick: number } | undefined,
  expect: number | 'absent' | undefined,
): void {
  if (expect === 'absent') {
    if (record !== undefined) throw new ColonnadeError('already_exists', `the ${kind} already exists`);
    return;
  }
  if (record === undefined)
    throw new ColonnadeError('not_found', `no such ${kind}`, missingRecordErrorOptions(kind));
  if (expect !== undefined && expect !== record.tick) {
    throw new ColonnadeError('precondition_failed', `the ${kind} has changed since it was read`);
  }
}

/**
 * Deleting a record while expecting it to be absent is a bug in the caller.
 * @throws ColonnadeError bad_request
 */
export function checkDeleteExpectsRecord(expect: number | 'absent' | undefined): void {
  if (expect !== 'absent') return;
  throw new ColonnadeError('bad_request', 'a delete cannot expect the record to be absent');
}

/** @throws ColonnadeError precondition_failed */
export function checkScopeUnchanged(isUnchanged: boolean): void {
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
export function checkNoDependents(kind: string, dependents: Readonly<Record<string, boolean>>): void {
  for (const [name, exists] of Object.entries(dependents)) {
    if (!exists) continue;
    const summary = `the ${kind} has ${name}`;
    const details = { kind, obstacle: name.replace(/^an? /u, '').replaceAll(' ', '_'), summary };
    throw new ColonnadeError('conflict', summary, { reason: 'in_use', details });
  }
}
