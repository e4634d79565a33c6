import { cp, mkdir, mkdtemp, rename, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describeHookEvent } from './run/describe-event.ts';
import { HOOK_EVENT_NAMES, type HookEventName } from './run/hook-events.ts';

/** The hook folders that ship with hook-runner. Each has a disabled example. */
const SHIPPED_HOOKS_DIR = path.join(import.meta.dirname, '..', 'hooks.d');
const README_FOOTER =
  "For exit codes and the other rules that hooks follow, see `docs/automation/hooks.md` in Colonnade's manual.";

/**
 * Creates any missing event folders from the shipped ones, and adds a README. Existing folders are left alone, even if
 * they are empty.
 * @returns the names of the folders that were created
 * @throws file system errors
 */
export async function prepareHookFolders(hooksDir: string): Promise<string[]> {
  await mkdir(hooksDir, { recursive: true, mode: 0o755 });
  const created: string[] = [];
  for (const name of HOOK_EVENT_NAMES) {
    const folder = path.join(hooksDir, name);
    const existing = await stat(folder).catch(() => undefined);
    if (existing !== undefined) continue;
    if (await copyAtomically(name, folder)) created.push(name);
  }
  return created;
}

/**
 * Copies a shipped folder by way of a temporary one. Otherwise an interrupted copy would look like an existing folder,
 * even though it might lack the shipped hook.
 * @returns false if another runner created the folder in the meantime
 */
async function copyAtomically(name: HookEventName, destination: string): Promise<boolean> {
  const tempFolder = await mkdtemp(`${destination}.new-`);
  try {
    const draft = path.join(tempFolder, path.basename(destination));
    await cp(path.join(SHIPPED_HOOKS_DIR, name), draft, { recursive: true });
    const readme = `# ${name}\n\n${describeHookEvent(name)}\n\n${README_FOOTER}\n`;
    await writeFile(path.join(draft, 'README.md'), readme, { mode: 0o644 });
    return await rename(draft, destination).then(
      () => true,
      (error: NodeJS.ErrnoException) => {
        if (error.code === 'ENOTEMPTY' || error.code === 'EEXIST') return false;
        throw error;
      },
    );
  } finally {
    await rm(tempFolder, { recursive: true, force: true });
  }
}
