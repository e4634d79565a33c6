import type { Stats } from 'node:fs';
import { stat } from 'node:fs/promises';
import { ColonnadeError } from '@colonnade/contracts';
import { poll } from '@colonnade/service-kit/retry';
import { type PolicyFolders, unlessMissing } from '../generation/policy-folders.ts';

const SWAP = { limitMs: 2000, pause: 10 };

export const statIfThere = (file: string): Promise<Stats | undefined> => stat(file).catch(unlessMissing);

export const unreadablePolicies = (): ColonnadeError =>
  new ColonnadeError('unavailable', "cannot read this minion's policies");

/**
 * Repeats `read` until no generation has swapped the minion's folders in the meantime.
 * @returns undefined if the minion has no folders
 */
export async function readSettled<T>(
  { current, archive }: PolicyFolders,
  read: () => Promise<T>,
): Promise<T | undefined> {
  let result: T | undefined;
  const isSettled = await poll(SWAP, async () => {
    result = undefined;
    const folder = await statIfThere(current);
    if (folder === undefined) return (await statIfThere(archive)) === undefined;
    result = await read();
    return folder.ino === (await statIfThere(current))?.ino;
  });
  if (!isSettled) throw unreadablePolicies();
  return result;
}
