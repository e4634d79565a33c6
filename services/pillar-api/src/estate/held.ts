import { ColonnadeError } from '@colonnade/contracts';
import { HeldError } from '@colonnade/estate-store';

/** The result of a write, or the error that names the protections which hold it. */
export function orHeld<R>(write: Promise<R>): Promise<R | HeldError> {
  return write.catch((thrown: unknown) => {
    if (thrown instanceof HeldError) return thrown;
    throw thrown;
  });
}

/** The store undoes a trial, and names the protections that would hold it. @throws what else the write would throw */
export async function endOfTrial(trial: Promise<unknown>): Promise<HeldError> {
  const ended = await orHeld(trial);
  if (ended instanceof HeldError) return ended;
  throw new ColonnadeError('internal', 'the store has kept a trial');
}
