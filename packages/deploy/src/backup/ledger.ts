// Records the scheduled backups in a folder, and prunes them. A file that the ledger doesn't list is never deleted.
import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { ignoreMissing } from '@colonnade/service-kit/ignore-missing';
import { replaceFile } from '@colonnade/service-kit/replace-file';
import { z } from 'zod';
import type { Installation } from '../installation.ts';

export const LEDGER_FILE = '.ledger.json';

/** A backup without this is a folder, and is not encrypted. */
export const ENCRYPTED_EXTENSION = '.tar.age';

const zLedgerEntry = z.looseObject({
  file: z.string().regex(/^colonnade-[\w-]+(?:\.tar\.age)?$/u),
  installation: z.string(),
  bytes: z.number(),
  /** `local` means that there was no `send`. Every listed backup has passed its drill. */
  state: z.enum(['unsent', 'sent', 'local']),
  /** A digest of the warnings of lost or foreign data that this backup was made with. */
  lost_data: z.string().optional(),
  /** Set once a later run has warned of lost data. Such a backup may be the last good one, so it is never pruned. */
  is_held: z.boolean().optional(),
});

export type LedgerEntry = z.infer<typeof zLedgerEntry>;

export const getBackupName = (createdAt: string): string =>
  `colonnade-${createdAt.replace(/[-:]|\.\d+/gu, '')}`;

/** Lists the backups that still exist, oldest first. The order doesn't depend on the clock. */
export async function readLedger({ print }: Installation, dir: string): Promise<LedgerEntry[]> {
  const file = path.join(dir, LEDGER_FILE);
  const text = (await readFile(file, 'utf8').catch(ignoreMissing)) ?? '[]';
  try {
    const entries = z.array(zLedgerEntry).parse(JSON.parse(text));
    return entries.filter((entry) => existsSync(path.join(dir, entry.file)));
  } catch {
    print(`warning: ${file} is damaged, so you will have to delete the earlier backups yourself`);
    return [];
  }
}

export async function writeLedger(dir: string, entries: readonly LedgerEntry[]): Promise<void> {
  const file = path.join(dir, LEDGER_FILE);
  await replaceFile(file, `${JSON.stringify(entries, null, 2)}\n`, { mode: 0o600, draft: `${file}.new` });
}

/**
 * Exempts the backups from before a warning of lost data from pruning. Those with the same warning stay subject to it,
 * so that a lasting problem doesn't fill the disk.
 * @param address `installation` without its ID, which a lost or foreign store changes
 */
export const holdEarlierBackups = (
  entries: readonly LedgerEntry[],
  address: string,
  lostData: string,
): LedgerEntry[] =>
  entries.map((entry) =>
    entry.installation.endsWith(` ${address}`) && entry.lost_data !== lostData
      ? { ...entry, is_held: true }
      : entry,
  );

/** Selects the backups that the last entry makes unnecessary. */
function listSupersededBackups(entries: readonly LedgerEntry[], keep: number): LedgerEntry[] {
  const newest = entries.at(-1);
  const isEncrypted = (entry?: LedgerEntry) => entry?.file.endsWith(ENCRYPTED_EXTENSION);
  const older = entries
    .slice(0, -1)
    .filter(({ installation, is_held }) => installation === newest?.installation && !is_held)
    // An encrypted backup has the operator's folder, so a plain one cannot replace it.
    .filter((entry) => isEncrypted(newest) || !isEncrypted(entry));
  const unsent = older.filter(({ state }) => state === 'unsent');
  if (newest?.state === 'unsent') return unsent;
  const kept = older.filter(({ state }) => state !== 'unsent');
  return [...unsent, ...kept.slice(0, Math.max(0, kept.length + 1 - keep))];
}

/** @returns the entries that remain */
export async function pruneBackups(
  site: Installation,
  dir: string,
  entries: readonly LedgerEntry[],
  keep: number,
): Promise<LedgerEntry[]> {
  const superseded = listSupersededBackups(entries, keep);
  for (const { file } of superseded) {
    site.print(`deleting ${file}`);
    await rm(path.join(dir, file), { recursive: true, force: true });
  }
  return entries.filter((entry) => !superseded.includes(entry));
}
