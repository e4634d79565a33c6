import { chmod, mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { HookRunnerConfig } from './config.ts';
import type { PlannedRun } from './plan-run.ts';

/** Clients control how many inventories fail, so the number of files is capped. The oldest are removed in batches. */
const MAX_FILES = 1000;
const PRUNE_BATCH_SIZE = 100;

export function getRejectedInventoryFolder({ stateDir }: Pick<HookRunnerConfig, 'stateDir'>): string {
  return path.join(stateDir, 'inventories', 'failed');
}

/**
 * Writes a rejected inventory to a file for the hooks to read. Every attempt uses the same name and overwrites the
 * earlier file.
 * @returns the parameter with the file's path, or no parameters if the run has no inventory
 */
export async function writeRejectedInventory(
  config: Pick<HookRunnerConfig, 'stateDir'>,
  { id, inventory }: Pick<PlannedRun, 'id' | 'inventory'>,
  maxFiles: number = MAX_FILES,
): Promise<Record<string, string>> {
  if (inventory === undefined) return {};
  const folder = getRejectedInventoryFolder(config);
  const file = path.join(folder, `${id.replaceAll(':', '-')}.json`);
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await rm(file, { force: true });
  await pruneOldest(folder, maxFiles);
  await writeFile(file, inventory, { mode: 0o600 });
  await chmod(file, 0o600);
  return { RUDDER_INVENTORY_PATH: file };
}

/** Removes the oldest files, whose hooks finished long ago. */
async function pruneOldest(folder: string, maxFiles: number): Promise<void> {
  const names = await readdir(folder);
  if (names.length < maxFiles) return;
  const files = await Promise.all(
    names.map(async (name) => {
      const file = path.join(folder, name);
      return { file, ms: (await stat(file).catch(() => undefined))?.mtimeMs ?? 0 };
    }),
  );
  const count = names.length - maxFiles + Math.min(PRUNE_BATCH_SIZE, maxFiles);
  for (const { file } of files.sort((a, b) => a.ms - b.ms).slice(0, count)) await rm(file, { force: true });
}
