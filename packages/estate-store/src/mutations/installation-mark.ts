import type { RowStore } from '../records/rows.ts';

/** `from` is undefined for a store without a mark. */
export type InstallationMarkSwap = { from: string | undefined; to: string };

export async function readInstallationMark(rows: RowStore): Promise<string | undefined> {
  return await rows.readMetadata('installation');
}

export async function swapInstallationMark(
  rows: RowStore,
  { from, to }: InstallationMarkSwap,
): Promise<boolean> {
  if ((await readInstallationMark(rows)) !== from) return false;
  await rows.writeMetadata('installation', to);
  return true;
}
