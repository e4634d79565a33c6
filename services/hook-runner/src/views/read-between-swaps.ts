import type { Stats } from 'node:fs';
import { stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { ColonnadeError } from '@colonnade/contracts';
import { type PolicyFolders, rethrowUnlessMissing } from '../generation/policy-folders.ts';

/** This is a count instead of a deadline, because a stall of this process also holds up the swap. */
const MAX_TRIES = 200;
const PAUSE_MS = 10;

export const statIfExists = (file: string): Promise<Stats | undefined> =>
  stat(file).catch(rethrowUnlessMissing);

export const unreadablePoliciesError = (): ColonnadeError =>
  new ColonnadeError('unavailable', "cannot read this minion's policies");

/**
 * Repeats `read` until no generation has swapped the minion's folders in the meantime.
 * @returns undefined if the minion has no folders
 */
export async function readBetweenSwaps<T>(
  { current, archive }: PolicyFolders,
  read: () => Promise<T>,
): Promise<T | undefined> {
  for (let tries = 0; tries < MAX_TRIES; tries++) {
    const folder = await statIfExists(current);
    if (folder !== undefined) {
      const result = await read();
      if (folder.ino === (await statIfExists(current))?.ino) return result;
    } else if ((await statIfExists(archive)) === undefined) return undefined;
    await sleep(PAUSE_MS);
  }
  throw unreadablePoliciesError();
}
