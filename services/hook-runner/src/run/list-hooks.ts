import { constants, type Stats } from 'node:fs';
import { access, open, readdir, stat } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { HEAD_BYTES, readStatedTimeouts, type StatedTimeouts } from './timeouts.ts';

/** What editors, package managers and people leave beside a hook: Rudder's own list, and the leavings of `patch`. */
export const DEFAULT_IGNORED_SUFFIXES: readonly string[] = [
  ...['.swp', '~', '.bak', '.orig', '.rej'],
  ...['.cfnew', '.cfsaved', '.cfedited', '.cfdisabled', '.cfmoved'],
  ...['.dpkg-old', '.dpkg-dist', '.dpkg-new', '.dpkg-tmp'],
  ...['.disable', '.disabled', '_disable', '_disabled'],
  ...['.ucf-old', '.ucf-dist', '.ucf-new'],
  ...['.rpmnew', '.rpmsave', '.rpmorig'],
];

/** Whether a name ends in one of the suffixes, whatever their case. */
export function hasIgnoredSuffix(name: string, suffixes: readonly string[]): boolean {
  const lower = name.toLowerCase();
  return suffixes.some((suffix) => lower.endsWith(suffix.toLowerCase()));
}

/** Tells Salt of new policies. Hooks of users fail, and must not keep it from running: it runs before them. */
const REFRESH_HOOK = /^(?:.*-)?salt-refresh-pillar$/u;

/** Whether a hook is the shipped one that has Salt refresh pillars, whatever number it has. */
export function isRefreshHook(name: string): boolean {
  return REFRESH_HOOK.test(name);
}

/** One executable of an event's folder. */
export type Hook = {
  name: string;
  file: string;
  stated: StatedTimeouts;
  /** Why it cannot be run although it is one; it then counts as failed, not as absent. */
  fault: string | undefined;
  /** Why other users could make it run what they like. It runs all the same. */
  unsafe: string | undefined;
};

/** Something in the folder that is no hook, and why. */
export type Ignored = { name: string; why: 'suffix' | 'not executable' | 'not a regular file' };

type Listing = { hooks: readonly Hook[]; ignored: readonly Ignored[] };

/**
 * The hooks of a folder in the order they run: the refresh of Salt, then the others by the bytes of their names. A folder that is not there has none.
 * Links count as what they lead to.
 * @throws ColonnadeError `unavailable` when the folder cannot be read: nobody knows then what a hook would say
 */
export async function listHooks(folder: string, ignoredSuffixes: readonly string[]): Promise<Listing> {
  const names = (await readNames(folder)).sort(Buffer.compare);
  const entries = await Promise.all(names.map((name) => classify(folder, name, ignoredSuffixes)));
  const hooks = entries.filter((entry): entry is Hook => 'file' in entry);
  return {
    hooks: [
      ...hooks.filter(({ name }) => isRefreshHook(name)),
      ...hooks.filter(({ name }) => !isRefreshHook(name)),
    ],
    ignored: entries.filter((entry): entry is Ignored => 'why' in entry),
  };
}

async function readNames(folder: string): Promise<Buffer[]> {
  try {
    return await readdir(folder, { encoding: 'buffer' });
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw new ColonnadeError('unavailable', `the hooks of ${path.basename(folder)} cannot be listed`, {
      cause: thrown,
    });
  }
}

async function classify(folder: string, bytes: Buffer, suffixes: readonly string[]): Promise<Hook | Ignored> {
  const name = bytes.toString('utf8');
  const where = Buffer.concat([Buffer.from(`${folder}/`), bytes]);
  if (hasIgnoredSuffix(name, suffixes)) return { name, why: 'suffix' };
  const facts = await stat(where).catch(() => undefined);
  if (!facts?.isFile()) return { name, why: 'not a regular file' };
  const executable = await access(where, constants.X_OK).then(
    () => true,
    () => false,
  );
  if (!executable) return { name, why: 'not executable' };
  const exact = Buffer.from(name).equals(bytes);
  return {
    name,
    file: path.join(folder, name),
    stated: await readHead(where),
    unsafe: whyUnsafe('the file', facts) ?? whyUnsafe('its folder', await stat(folder).catch(() => facts)),
    // Node.js takes names of programs as text only.
    fault: exact ? undefined : 'could not be started: its name is not UTF-8',
  };
}

function whyUnsafe(what: string, { mode, uid }: Stats): string | undefined {
  if ((mode & constants.S_IWOTH) !== 0) return `every user can change ${what}: run chmod o-w`;
  if (process.getuid?.() === 0 && uid !== 0)
    return `it runs as root, but user ${uid} owns ${what}: run chown root`;
  return undefined;
}

/** A hook that may be run but not read states nothing. */
async function readHead(file: Buffer): Promise<StatedTimeouts> {
  try {
    await using handle = await open(file, 'r');
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0);
    return readStatedTimeouts(buffer.subarray(0, bytesRead));
  } catch {
    return { faults: ['its timeouts cannot be read'] };
  }
}
