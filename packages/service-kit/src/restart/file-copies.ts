import { readFileSync, rmSync, statSync } from 'node:fs';
import { mkdir, mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { replaceFile } from '../replace-file.ts';
import { wasReadAsPrivateFile } from '../secret.ts';
import type { NeededFile } from './needed-files.ts';

export type NeededFileRule = {
  path: string;
  /** The service refuses a file that other users can read. This is implied if `readPrivateFile` read it. */
  isPrivate?: boolean;
  /** Nobody can issue this file again, so if its folder is read-only, it is saved in a temporary one. */
  isIrreplaceable?: boolean;
  /** Returns the problem with new content, if any. Throwing means that the file is damaged. */
  check?: ((content: Buffer, previous: Buffer) => string | undefined) | undefined;
  /** Whether the file went missing in the normal course of work. */
  isRetired?: ((lastContent: Buffer) => boolean) | undefined;
};

type FileCopy = { content: Buffer; mode: number; version: string };

const MISSING = 'is missing';
const DAMAGED = 'is damaged';
const PEM_END = '-----END ';

export const checkJson = (content: Buffer): undefined => void JSON.parse(String(content));

type FileCopies = {
  (): NeededFile[];
  /** Checks one file now, so that its copy doesn't lag behind a change that this process has made. */
  update(rule: NeededFileRule): void;
};

/** Keeps the last good content of small files in memory. A file stays needed even if `list` no longer returns it. */
export function trackInMemoryFileCopies(list: () => readonly NeededFileRule[]): FileCopies {
  const files = new Map<string, NeededFile>();
  const track = (rule: NeededFileRule) => {
    const file = files.get(rule.path) ?? trackFile(rule, () => void files.delete(rule.path));
    files.set(rule.path, file);
    return file;
  };
  const listAll = () => {
    for (const rule of list()) track(rule);
    return [...files.values()];
  };
  return Object.assign(listAll, { update: (rule: NeededFileRule) => void track(rule).findProblem() });
}

function trackFile(rule: NeededFileRule, forget: () => undefined): NeededFile {
  let copy: FileCopy | undefined;
  let spareDir: string | undefined;
  return {
    path: rule.path,
    findProblem() {
      const result = inspectFile(rule, copy);
      if (typeof result === 'string') {
        // If the file was never usable, the process started without it.
        return copy === undefined || (result === MISSING && rule.isRetired?.(copy.content))
          ? forget()
          : result;
      }
      copy = result;
      if (spareDir !== undefined) rmSync(spareDir, { recursive: true, force: true });
      spareDir = undefined;
      return undefined;
    },
    async writeBack() {
      if (copy === undefined) return;
      try {
        await mkdir(path.dirname(rule.path), { recursive: true, mode: 0o700 });
        await replaceFile(rule.path, copy.content, { mode: copy.mode, draft: getDraftPath(rule.path) });
      } catch (cause) {
        if (!rule.isIrreplaceable) throw cause;
        spareDir ??= await mkdtemp(path.join(tmpdir(), 'colonnade-'));
        const spare = path.join(spareDir, path.basename(rule.path));
        await replaceFile(spare, copy.content, { mode: 0o600 });
        // Under systemd, the process has its own /tmp.
        const root = process.platform === 'linux' ? `/proc/${process.pid}/root` : '';
        throw new Error(`${getErrorCode(cause)}, so copy it with "cp -p ${root}${spare} ${rule.path}"`, {
          cause,
        });
      }
    },
  };
}

/** @returns the file's current copy, or its problem */
function inspectFile(rule: NeededFileRule, previous: FileCopy | undefined): FileCopy | string {
  try {
    const stat = statSync(rule.path);
    // Reading a pipe would block.
    if (!stat.isFile()) return 'is not a file';
    const version = `${stat.ino} ${stat.size} ${stat.mode} ${stat.ctimeMs}`;
    if (version === previous?.version) return previous;
    if ((rule.isPrivate || wasReadAsPrivateFile(rule.path)) && (stat.mode & 0o077) !== 0)
      return 'is open to other users, and needs "chmod 600"';
    const content = readFileSync(rule.path);
    if (content.length === 0) return 'is empty';
    if (previous?.content.includes(PEM_END) && !content.includes(PEM_END)) return DAMAGED;
    return (
      (previous && rule.check?.(content, previous.content)) ?? { content, mode: stat.mode & 0o777, version }
    );
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined) return DAMAGED;
    return getErrorCode(error) === 'ENOENT' ? MISSING : `cannot be read (${getErrorCode(error)})`;
  }
}

const getErrorCode = (error: unknown) => (error as NodeJS.ErrnoException).code;

/** The draft is hidden, because crypto-kms reads every other file in its folders. */
const getDraftPath = (file: string) =>
  path.join(path.dirname(file), `.tmp-${process.pid}-${path.basename(file)}`);
