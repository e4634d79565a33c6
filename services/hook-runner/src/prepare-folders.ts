import { cp, mkdir, mkdtemp, rename, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describeEvent } from './run/describe-event.ts';
import { HOOK_EVENT_NAMES, type HookEventName } from './run/hook-events.ts';

/** The folders this program brings along, each with an example that is off. */
const SHIPPED = path.join(import.meta.dirname, '..', 'hooks.d');
const SEE_RULES = 'For exit codes and the other rules of hooks, see `docs/optional/hooks.md` of Colonnade.';

/**
 * Makes the folders of events that are not there, as they are shipped and with a README. A folder that is there stays as it is, empty or not.
 * @returns the names of those it made
 * @throws Error of the file system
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
 * Copies to a temporary place first. An interrupted copy would otherwise count as an existing folder, and could lack
 * the shipped hook.
 * @returns false: another runner has made it meanwhile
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
