import { cp, mkdir, mkdtemp, rename, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describeEvent } from './run/describe-event.ts';
import { HOOK_EVENT_NAMES, type HookEventName } from './run/hook-events.ts';

/** The hook folders that ship with hook-runner. Each has a disabled example. */
const SHIPPED = path.join(import.meta.dirname, '..', 'hooks.d');
const SEE_RULES =
  "For exit codes and the other rules that hooks follow, see `docs/automation/hooks.md` in Colonnade's manual.";

/**
 * Creates any missing event folders from the shipped ones, and adds a README. Existing folders are left alone, even if
 * they are empty.
 * @returns the names of the folders that were created
 * @throws file system errors
 */
export async function prepareFolders(hooksDir: string): Promise<string[]> {
  await mkdir(hooksDir, { recursive: true, mode: 0o755 });
  const made: string[] = [];
  for (const name of HOOK_EVENT_NAMES) {
    const folder = path.join(hooksDir, name);
    const there = await stat(folder).catch(() => undefined);
    if (there !== undefined) continue;
    if (await copyWhole(name, folder)) made.push(name);
  }
  return made;
}

/**
 * Copies a shipped folder by way of a temporary one. Otherwise an interrupted copy would look like an existing folder,
 * even though it might lack the shipped hook.
 * @returns false if another runner created the folder in the meantime
 */
async function copyWhole(name: HookEventName, to: string): Promise<boolean> {
  const beside = await mkdtemp(`${to}.new-`);
  try {
    const whole = path.join(beside, path.basename(to));
    await cp(path.join(SHIPPED, name), whole, { recursive: true });
    const readme = `# ${name}\n\n${describeEvent(name)}\n\n${SEE_RULES}\n`;
    await writeFile(path.join(whole, 'README.md'), readme, { mode: 0o644 });
    return await rename(whole, to).then(
      () => true,
      (thrown: NodeJS.ErrnoException) => {
        if (thrown.code === 'ENOTEMPTY' || thrown.code === 'EEXIST') return false;
        throw thrown;
      },
    );
  } finally {
    await rm(beside, { recursive: true, force: true });
  }
}
