import { ColonnadeError } from '@colonnade/contracts';

/** Returns undefined if a pillar is damaged, so that it fails only the requests that use it. */
export function unlessInvalid<T>(compute: () => T): T | undefined {
  try {
    return compute();
  } catch (error) {
    if (error instanceof ColonnadeError) return undefined;
    throw error;
  }
}
