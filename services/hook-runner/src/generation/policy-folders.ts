import { mkdir, readdir, readFile, rename, rm, rmdir, stat, unlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type Accepted, decode, encodeOrdered, hooksAccepted } from '@colonnade/contracts';
import { parseValue, type Value, type ValueObject } from '@colonnade/value';
import { policyOf, sealedNames, wasSealed } from './policy-text.ts';

/** The folders of one minion's policies: those in force, the next ones during a generation, and the previous ones. */
export type PolicyFolders = { current: string; next: string; archive: string };

/**
 * Rudder's layout below `share`, with the master above the minion, since two masters may have minions of one
 * name. Neither id can hold a slash or be `..`.
 */
export function policyFolders(stateDir: string, master: string, minion: string): PolicyFolders {
  const base = path.join(stateDir, 'share', master, minion);
  return {
    current: path.join(base, 'rules'),
    next: path.join(base, 'rules.new'),
    archive: path.join(base, 'rules.archive'),
  };
}

export const POLICY_FILE = 'pillar.json';

/** The pillar in a folder of policies; undefined: there is none. */
export async function readPolicy(folder: string): Promise<{ readonly [name: string]: Value } | undefined> {
  const text = await readFile(path.join(folder, POLICY_FILE)).catch(() => undefined);
  return text === undefined ? undefined : (parseValue(text) as { readonly [name: string]: Value });
}

/** Beside the pillar of a minion that has rules, or whose master serves generations. */
const ORIGIN_FILE = 'generation.json';
export const zOrigin = hooksAccepted.response.omit({ pillar: true });
export type Origin = Omit<Accepted, 'pillar'>;

/** Which generation wrote a folder of policies, and where its secrets come from; empty if the folder does not say. */
export async function readOrigin(folder: string): Promise<Origin> {
  return await readFile(path.join(folder, ORIGIN_FILE))
    .then((text) => decode(zOrigin, text))
    .catch(() => ({}));
}

/** The digest of the policies in a folder, as `policyOf` has it; undefined: there are none, or none that can be read. */
export async function readDigest(folder: string): Promise<string | undefined> {
  const pillar = await readPolicy(folder).catch(() => undefined);
  if (pillar === undefined) return undefined;
  const { sources } = await readOrigin(folder);
  return policyOf({ pillar, secrets: sealedNames(pillar), sources }).digest;
}

/** Writes a minion's next policies beside those in force. It removes what an interrupted generation has left there. */
export async function writeNext({ next }: PolicyFolders, text: string, origin?: Origin): Promise<void> {
  // The usual case: the folder is missing, and its parent exists.
  const isMade = await mkdir(next, { mode: 0o700 }).then(
    () => true,
    () => false,
  );
  if (!isMade) {
    await rm(next, { recursive: true, force: true });
    await mkdir(next, { recursive: true, mode: 0o700 });
  }
  const options = { flag: 'wx', mode: 0o600, flush: true };
  await writeFile(path.join(next, POLICY_FILE), text, options);
  if (origin !== undefined)
    await writeFile(path.join(next, ORIGIN_FILE), encodeOrdered(zOrigin, origin), options);
}

/**
 * Puts the next policies into force: those in force become the archive, and the next ones take their place. A reader
 * sees the old ones, none for a moment, or the new ones, but never a part. After a crash between the two renames,
 * `repairFolders` completes the swap. After an error there, the old ones are put back.
 */
export async function swapFolders({ current, next, archive }: PolicyFolders): Promise<void> {
  // Without any in force, those in the archive may be the only ones there are.
  if (await isThere(current)) {
    await removePolicies(archive);
    await rename(current, archive);
  }
  try {
    await rename(next, current);
  } catch (thrown) {
    await rename(archive, current).catch(() => {});
    throw thrown;
  }
}

/** A folder of policies holds one file, as a rule; whatever else is in it goes too. */
async function removePolicies(folder: string): Promise<void> {
  try {
    await unlink(path.join(folder, POLICY_FILE));
    await rmdir(folder);
  } catch {
    await rm(folder, { recursive: true, force: true });
  }
}

/**
 * To seal a pillar or a field purges what it was before; so nothing plain of it may stay in the archive.
 * @param text the pillar that is in force now
 */
export async function dropUnsealed({ archive }: PolicyFolders, text: string): Promise<void> {
  if (!text.includes('"$enc":')) return;
  const before = await readPolicy(archive).catch(() => undefined);
  if (before === undefined) return;
  const now = Object.entries(parseValue(text) as ValueObject);
  if (now.some(([name, value]) => wasSealed(before[name], value)))
    await rm(archive, { recursive: true, force: true });
}

/** Ends a swap that was cut short, and drops next policies nobody approved. */
export async function repairFolders({ current, next, archive }: PolicyFolders): Promise<void> {
  const [hasCurrent, hasNext, hasArchive] = await Promise.all([current, next, archive].map(isThere));
  // An archive without policies in force exists only in the middle of a swap, so the next policies were approved.
  if (!hasCurrent && hasArchive) return await rename(hasNext ? next : archive, current);
  if (hasNext) await rm(next, { recursive: true, force: true });
}

/** Every minion that has a folder. */
export async function listFolders(stateDir: string): Promise<{ master: string; id: string }[]> {
  const share = path.join(stateDir, 'share');
  const found: { master: string; id: string }[] = [];
  for (const master of await readdir(share).catch(() => [])) {
    for (const id of await readdir(path.join(share, master)).catch(() => [])) found.push({ master, id });
  }
  return found;
}

export async function removeFolders({ current }: PolicyFolders): Promise<void> {
  await rm(path.dirname(current), { recursive: true, force: true });
}

async function isThere(file: string): Promise<boolean> {
  return await stat(file).then(
    () => true,
    () => false,
  );
}

/** These errors of one folder hit all folders. */
const OF_ALL: ReadonlySet<string> = new Set([
  'ENOSPC',
  'EDQUOT',
  'EROFS',
  'EIO',
  'EMFILE',
  'ENFILE',
  'ENOMEM',
]);

/**
 * Works on the folders of one minion.
 * @returns the fault, if it concerns only these folders, such as a file in their place or missing rights
 * @throws any other error of the work
 */
export async function folderFaultOf(work: () => Promise<unknown>): Promise<string | undefined> {
  try {
    await work();
    return undefined;
  } catch (thrown) {
    const { code, syscall } = thrown as NodeJS.ErrnoException;
    if (syscall === undefined || code === undefined || OF_ALL.has(code)) throw thrown;
    return `its folder cannot be used: ${code}`;
  }
}
