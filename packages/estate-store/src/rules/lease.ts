import { ColonnadeError } from '@colonnade/contracts/basics';

/** @throws ColonnadeError bad_request */
export function checkTtl(ttlMs: number): void {
  if (Number.isSafeInteger(ttlMs) && ttlMs > 0) return;
  throw new ColonnadeError(
    'bad_request',
    "a lease's time to live must be a positive whole number of milliseconds",
    {
      field: 'ttlMs',
    },
  );
}

/**
 * Only the newest fence is valid.
 * @throws ColonnadeError conflict
 */
export function checkFence(isNewest: boolean): void {
  if (!isNewest) throw new ColonnadeError('conflict', 'another holder has the lease');
}
