import { mkdir, readdir, readFile, rename, rm, rmdir, stat, unlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { decode, encodeOrdered, type HookAcceptedPillar, hooksGetAcceptedPillar } from '@colonnade/contracts';
import {
  digestPolicyContent,
  isNewlySealed,
  listSealedNames,
  serializePolicy,
} from '@colonnade/policies/text';
import { parseValue, type Value, type ValueObject } from '@colonnade/value';
import { COLLECTIONS_FILE, mergeCollectionsFile } from './migrations/collections-file.ts';

/** A minion's policy folders: the active policies, the new ones during a generation, and the previous ones. */
export type PolicyFolders = { current: string; next: string; archive: string };

/**
 * Follows Rudder's layout under `share`, but adds a level for the master, since two masters can have minions with the
 * same name. Neither ID can contain a slash or be `..`.
 */
export function getPolicyFolders(stateDir: string, master: string, minion: string): PolicyFolders {
  const base = path.join(stateDir, 'share', master, minion);
  return {
    current: path.join(base, 'rules'),
    next: path.join(base, 'rules.new'),
    archive: path.join(base, 'rules.archive'),
  };
}

export const POLICY_FILE = 'pillar.json';

/** Returns the pillar in a policy folder, or undefined if it is missing or unreadable. */
export async function readPolicy(folder: string): Promise<{ readonly [name: string]: Value } | undefined> {
  const text = await readPolicyText(folder).catch(() => undefined);
  return text === undefined ? undefined : (parseValue(text) as ValueObject);
}

/** @throws Error if a file exists but cannot be read */
export async function readPolicyText(folder: string): Promise<Buffer | string | undefined> {
  const text = await readIfExists(path.join(folder, POLICY_FILE));
  return text && mergeCollectionsFile(text, await readIfExists(path.join(folder, COLLECTIONS_FILE)));
}

export function readIfExists(file: string): Promise<Buffer | undefined> {
  return readFile(file).catch(rethrowUnlessMissing);
}

/** Rethrows an error unless it says that the file does not exist. */
export function rethrowUnlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT' && error.code !== 'ENOTDIR') throw error;
}

/** Stored next to the pillar if the minion has rules or its master serves generations. */
export const ORIGIN_FILE = 'generation.json';
export const zPolicyOrigin = hooksGetAcceptedPillar.response.omit({ pillar: true });
export type PolicyOrigin = Omit<HookAcceptedPillar, 'pillar'>;

/**
 * Returns the generation that wrote a policy folder and the sources of its secrets, or an empty object if they are not
 * recorded.
 */
export async function readOrigin(folder: string): Promise<PolicyOrigin> {
  return parseOrigin(await readFile(path.join(folder, ORIGIN_FILE)).catch(() => undefined));
}

/** Returns an empty object if the file is missing or damaged. */
export function parseOrigin(text: Uint8Array | undefined): PolicyOrigin {
  try {
    return text === undefined ? {} : decode(zPolicyOrigin, text);
  } catch {
    return {};
  }
}

/** Returns the `serializePolicy` digest of the policies in a folder, or undefined if they are missing or unreadable. */
export async function readPolicyDigest(folder: string): Promise<string | undefined> {
  const pillar = await readPolicy(folder).catch(() => undefined);
  if (pillar === undefined) return undefined;
  const { sources, provenance } = await readOrigin(folder);
  return serializePolicy({ pillar, secrets: listSealedNames(pillar), sources, provenance }).digest;
}

/**
 * Replaces the origin of the active policies, provided that they have this `digestPolicyContent`. They keep the ID of
 * the generation that wrote them, if it was recorded.
 * @returns whether it was replaced
 */
export async function replaceSourcesOfSamePolicy(
  { current }: PolicyFolders,
  contentDigest: string,
  origin: PolicyOrigin | undefined,
): Promise<boolean> {
  const { sources, generation = origin?.generation } = await readOrigin(current);
  if (sources === undefined && origin?.sources === undefined) return false;
  const pillar = await readPolicy(current);
  if (!pillar || digestPolicyContent({ pillar, secrets: listSealedNames(pillar) }) !== contentDigest)
    return false;
  if (origin === undefined) await unlink(path.join(current, ORIGIN_FILE));
  else await replaceOrigin(current, { ...origin, generation });
  return true;
}

export async function replaceOrigin(folder: string, origin: PolicyOrigin): Promise<void> {
  const draft = path.join(path.dirname(folder), `${ORIGIN_FILE}.new`);
  await writeFile(draft, encodeOrdered(zPolicyOrigin, origin), { mode: 0o600, flush: true });
  await rename(draft, path.join(folder, ORIGIN_FILE));
}

/** Writes a minion's new policies next to the active ones, replacing anything left by an interrupted generation. */
export async function writeNextPolicy(
  { next }: PolicyFolders,
  text: string,
  origin?: PolicyOrigin,
): Promise<void> {
  // The usual case: the folder is missing, and its parent exists.
  const isCreated = await mkdir(next, { mode: 0o700 }).then(
    () => true,
    () => false,
  );
  if (!isCreated) {
    await rm(next, { recursive: true, force: true });
    await mkdir(next, { recursive: true, mode: 0o700 });
  }
  const options = { flag: 'wx', mode: 0o600, flush: true };
  await writeFile(path.join(next, POLICY_FILE), text, options);
  if (origin !== undefined)
    await writeFile(path.join(next, ORIGIN_FILE), encodeOrdered(zPolicyOrigin, origin), options);
}

/**
 * Activates the new policies: the active folder becomes the archive, and the new folder takes its place. A reader sees
 * the old policies, briefly none, or the new ones, but never a partial set. If the process crashes between the two
 * renames, `repairInterruptedSwap` completes the swap. If the second rename fails, the old policies are restored.
 */
export async function swapFolders({ current, next, archive }: PolicyFolders): Promise<void> {
  // If there are no active policies, the archive may hold the only copy, so keep it.
  if (await exists(current)) {
    await removePolicies(archive);
    await rename(current, archive);
  }
  try {
    await rename(next, current);
  } catch (error) {
    await rename(archive, current).catch(() => {});
    throw error;
  }
}

/** A policy folder usually holds just one file. If it holds more, fall back to a recursive removal. */
async function removePolicies(folder: string): Promise<void> {
  try {
    await unlink(path.join(folder, POLICY_FILE));
    await rmdir(folder);
  } catch {
    await rm(folder, { recursive: true, force: true });
  }
}

/**
 * Removes the archive if it may hold plaintext that has since been encrypted, because encrypting a pillar or field must
 * purge its earlier values.
 * @param text the active pillar
 */
export async function purgePlaintextArchive({ archive }: PolicyFolders, text: string): Promise<void> {
  if (!text.includes('"$enc":')) return;
  const archived = await readFile(path.join(archive, POLICY_FILE), 'utf8')
    .then(parseShape)
    .catch(() => undefined);
  if (archived === undefined) return;
  if ([...parseShape(text)].some(([name, value]) => isNewlySealed(archived.get(name), value)))
    await rm(archive, { recursive: true, force: true });
}

/** Several times faster than `parseValue`, but loses the types and digits of numbers. */
const parseShape = (text: string) => new Map<string, Value>(Object.entries(JSON.parse(text)));

/** Completes an interrupted swap, and discards new policies that were never approved. */
export async function repairInterruptedSwap({ current, next, archive }: PolicyFolders): Promise<void> {
  const [hasCurrent, hasNext, hasArchive] = await Promise.all([current, next, archive].map(exists));
  // An archive without active policies means that a swap was interrupted, so the new policies had already been
  // approved.
  if (!hasCurrent && hasArchive) return await rename(hasNext ? next : archive, current);
  if (hasNext) await rm(next, { recursive: true, force: true });
}

export async function listMinionFolders(stateDir: string): Promise<{ master: string; id: string }[]> {
  const share = path.join(stateDir, 'share');
  const minions: { master: string; id: string }[] = [];
  for (const master of await readdir(share).catch(() => [])) {
    for (const id of await readdir(path.join(share, master)).catch(() => [])) minions.push({ master, id });
  }
  return minions;
}

export async function removeFolders({ current }: PolicyFolders): Promise<void> {
  await rm(path.dirname(current), { recursive: true, force: true });
}

async function exists(file: string): Promise<boolean> {
  return await stat(file).then(
    () => true,
    () => false,
  );
}

/** These errors affect every folder, not just the one where they occurred. */
const DISK_WIDE_ERRORS: ReadonlySet<string> = new Set([
  'ENOSPC',
  'EDQUOT',
  'EROFS',
  'EIO',
  'EMFILE',
  'ENFILE',
  'ENOMEM',
]);

/**
 * Runs `work` on one minion's folders.
 * @returns the problem if it affects only these folders, such as a file in their place or missing permissions
 * @throws any other error from `work`
 */
export async function catchFolderProblem(work: () => Promise<unknown>): Promise<string | undefined> {
  try {
    await work();
    return undefined;
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException;
    if (syscall === undefined || code === undefined || DISK_WIDE_ERRORS.has(code)) throw error;
    return `its folder cannot be used: ${code}`;
  }
}
