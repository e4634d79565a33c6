import { constants, type Stats } from 'node:fs';
import { access, lstat, open, readdir, stat } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { type DeclaredEvents, readDeclaredEvents } from './event-filter.ts';
import { HOOK_EVENT_NAMES, HOOK_EVENTS } from './hook-events.ts';
import { isKnownHook } from './known-hooks.ts';
import {
  type DeclaredTimeouts,
  HOOK_HEADER_BYTES,
  readDeclaredTimeouts,
  splitHookHeaderLines,
} from './timeouts.ts';

/**
 * Suffixes of files that editors, package managers and people leave next to hooks. This is Rudder's list, plus the
 * files that `patch` leaves behind.
 */
export const DEFAULT_IGNORED_SUFFIXES: readonly string[] = [
  '.swp',
  '~',
  '.bak',
  '.orig',
  '.rej',
  '.cfnew',
  '.cfsaved',
  '.cfedited',
  '.cfdisabled',
  '.cfmoved',
  '.dpkg-old',
  '.dpkg-dist',
  '.dpkg-new',
  '.dpkg-tmp',
  '.disable',
  '.disabled',
  '_disable',
  '_disabled',
  '.ucf-old',
  '.ucf-dist',
  '.ucf-new',
  '.rpmnew',
  '.rpmsave',
  '.rpmorig',
];

/** Whether a name ends in one of the suffixes, ignoring case. */
export function hasIgnoredSuffix(name: string, suffixes: readonly string[]): boolean {
  const lower = name.toLowerCase();
  return suffixes.some((suffix) => lower.endsWith(suffix.toLowerCase()));
}

/**
 * Matches the hook that notifies Salt of new policies. It runs first, so that a user's failing hook cannot block it.
 */
const REFRESH_HOOK = /^(?:.*-)?salt-refresh-pillar$/u;

/** Whether a hook is the shipped pillar refresh hook, under any numeric prefix. */
export function isRefreshHook(name: string): boolean {
  return REFRESH_HOOK.test(name);
}

/** An executable in an event's folder. */
export type Hook = {
  name: string;
  file: string;
  declared: DeclaredTimeouts & DeclaredEvents;
  /** Why the hook cannot be run. Such a hook counts as failed rather than missing. */
  fault: string | undefined;
  /** Set if other users could tamper with the hook. The hook still runs. */
  unsafe: string | undefined;
};

export const NOT_EXECUTABLE_FAULT =
  'could not be started: it is not executable; run chmod +x on it, or add .disabled to its name';

export type IgnoredFile = { name: string; why: 'suffix' | 'not executable' | 'not a regular file' };

/** `stateDir` is needed to recognize a node-ready hook that has neither `#!` nor its execute bit. */
export type ListingConfig = { ignoredSuffixes: readonly string[]; stateDir: string };

type Listing = { hooks: readonly Hook[]; ignored: readonly IgnoredFile[] };

/**
 * Lists a folder's hooks in run order: the Salt refresh hook first, then the others in byte order of their names. A
 * missing folder has no hooks. Symbolic links are followed, and a broken one is an error if the event's hooks can veto.
 * @throws ColonnadeError `unavailable` if the folder cannot be read, since it might contain a hook that would veto
 */
export async function listHooks(folder: string, config: ListingConfig): Promise<Listing> {
  const names = (await readNames(folder)).sort(Buffer.compare);
  const entries = await Promise.all(names.map((name) => classifyEntry(folder, name, config)));
  const hooks = entries.filter((entry): entry is Hook => 'file' in entry);
  return {
    hooks: [
      ...hooks.filter(({ name }) => isRefreshHook(name)),
      ...hooks.filter(({ name }) => !isRefreshHook(name)),
    ],
    ignored: entries.filter((entry): entry is IgnoredFile => 'why' in entry),
  };
}

async function readNames(folder: string): Promise<Buffer[]> {
  try {
    return await readdir(folder, { encoding: 'buffer' });
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    if (isMissing && !(canVeto(folder) && (await isBrokenLink(folder)))) return [];
    throw new ColonnadeError('unavailable', `cannot list the hooks for ${path.basename(folder)}`, {
      cause: error,
    });
  }
}

async function classifyEntry(
  folder: string,
  bytes: Buffer,
  { ignoredSuffixes, stateDir }: ListingConfig,
): Promise<Hook | IgnoredFile> {
  const name = bytes.toString('utf8');
  const rawPath = Buffer.concat([Buffer.from(`${folder}/`), bytes]);
  if (hasIgnoredSuffix(name, ignoredSuffixes)) return { name, why: 'suffix' };
  const stats = await stat(rawPath).catch(() => undefined);
  // Editors lock a file with a hidden link to nothing.
  if (stats === undefined && canVeto(folder) && !name.startsWith('.') && (await isBrokenLink(rawPath))) {
    return buildFaultyHook(folder, name, 'could not be started: it is a broken link; repair or remove it');
  }
  if (!stats?.isFile()) return { name, why: 'not a regular file' };
  const executable = await access(rawPath, constants.X_OK).then(
    () => true,
    () => false,
  );
  if (!executable) {
    // Skipping this hook would release every change that it holds back, and that cannot be undone.
    const guardsPillars = path.basename(folder) === 'policy-generation-node-ready' && !name.startsWith('.');
    const wasHook = () => stats.size > 0 && isKnownHook(stateDir, name);
    return guardsPillars && (wasHook() || (await isPossiblyProgram(rawPath)))
      ? buildFaultyHook(folder, name, NOT_EXECUTABLE_FAULT)
      : { name, why: 'not executable' };
  }
  const isUtf8Name = Buffer.from(name).equals(bytes);
  return {
    name,
    file: path.join(folder, name),
    declared: await readDeclarations(rawPath, folder),
    unsafe:
      findPermissionProblem('the file', stats) ??
      findPermissionProblem('its folder', await stat(folder).catch(() => stats)),
    // Node.js only accepts program names as strings.
    fault: isUtf8Name ? undefined : 'could not be started: its name is not UTF-8',
  };
}

function buildFaultyHook(folder: string, name: string, fault: string): Hook {
  return { name, file: path.join(folder, name), declared: { faults: [] }, unsafe: undefined, fault };
}

function canVeto(folder: string): boolean {
  return HOOK_EVENT_NAMES.some((event) => event === path.basename(folder) && HOOK_EVENTS[event].veto);
}

export async function isBrokenLink(file: string | Buffer): Promise<boolean> {
  const [link, target] = await Promise.allSettled([lstat(file), stat(file)]);
  return link.status === 'fulfilled' && target.status === 'rejected';
}

const PROGRAM_SIGNATURES = ['#!', '\x7fELF'];

/** A file that the runner may not even read counts, because it may be another user's hook. */
export async function isPossiblyProgram(file: string | Buffer): Promise<boolean> {
  try {
    await using handle = await open(file, 'r');
    const start = (await handle.read(Buffer.alloc(4), 0, 4, 0)).buffer.toString('latin1');
    return PROGRAM_SIGNATURES.some((signature) => start.startsWith(signature));
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES';
  }
}

function findPermissionProblem(label: string, { mode, uid }: Stats): string | undefined {
  if ((mode & constants.S_IWOTH) !== 0) return `any user can modify ${label}: run chmod o-w`;
  if (process.getuid?.() === 0 && uid !== 0)
    return `it runs as root, but user ${uid} owns ${label}: run chown root`;
  return undefined;
}

/** A hook that is executable but not readable gets the default timeouts, and every event. */
async function readDeclarations(file: Buffer, folder: string): Promise<Hook['declared']> {
  try {
    await using handle = await open(file, 'r');
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(HOOK_HEADER_BYTES), 0, HOOK_HEADER_BYTES, 0);
    const head = buffer.subarray(0, bytesRead);
    const timeouts = readDeclaredTimeouts(head);
    const events = readDeclaredEvents(splitHookHeaderLines(head), path.basename(folder));
    return { ...timeouts, ...events, faults: [...timeouts.faults, ...events.faults] };
  } catch {
    return { faults: ['its timeouts cannot be read'] };
  }
}
