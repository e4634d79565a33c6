// pillar-api refuses a migration that changes a value, but nothing may refuse a restore.
import path from 'node:path';
import { needsMigration, readRankInputs } from '@colonnade/estate-store';
import { describeMigrationChanges } from '@colonnade/merge';
import { ESTATE_FILE } from './manifest.ts';

/** Describes the values that change when the estate in this folder is migrated. */
export async function listBackupRankChanges(dir: string): Promise<string[]> {
  const location = { kind: 'sqlite', path: path.join(dir, ESTATE_FILE) } as const;
  return (await needsMigration(location)) ? describeMigrationChanges(await readRankInputs(location)) : [];
}

export function formatRankWarning(changes: readonly string[], { version }: { version: string }): string {
  const list = changes.map((change) => `\n- ${change}`).join('');
  return `warning: this restore migrates the estate, which changes some minions' values. To avoid that, restore with version ${version} of the CLI instead, fix these records, and then upgrade:${list}`;
}
