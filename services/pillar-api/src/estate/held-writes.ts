import { ColonnadeError } from '@colonnade/contracts';
import { HeldError } from '@colonnade/estate-store';

/** Returns the result of a write, or its `HeldError` if protections hold it. */
export function catchHeldError<R>(write: Promise<R>): Promise<R | HeldError> {
  return write.catch((error: unknown) => {
    if (error instanceof HeldError) return error;
    throw error;
  });
}

/**
 * Waits for a trial write, which the store rolls back, reporting the protections that would hold it.
 * @throws any other error from the write
 */
export async function waitForTrialWrite(trial: Promise<unknown>): Promise<HeldError> {
  const result = await catchHeldError(trial);
  if (result instanceof HeldError) return result;
  throw new ColonnadeError('internal', 'the store committed a trial write');
}
