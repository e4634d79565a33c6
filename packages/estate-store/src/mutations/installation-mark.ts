// The mark is a row of `notes`, which every release keeps and copies, so it needs no new schema or MongoDB right.
import type { RowStore } from '../records/rows.ts';

export const INSTALLATION_NOTE_ID = 'installation';

/** `from` is undefined for a store without a mark. */
export type InstallationMarkSwap = { from: string | undefined; to: string };

export async function readInstallationMark(rows: Pick<RowStore, 'get'>): Promise<string | undefined> {
  return (await rows.get('notes', INSTALLATION_NOTE_ID))?.reason;
}

export async function swapInstallationMark(
  rows: RowStore,
  { from, to }: InstallationMarkSwap,
): Promise<boolean> {
  if ((await readInstallationMark(rows)) !== from) return false;
  await rows.put('notes', { id: INSTALLATION_NOTE_ID, reason: to, tick: 0 });
  return true;
}
