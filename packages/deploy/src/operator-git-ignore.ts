// Keeps the credentials that the operator puts next to colonnade.yaml out of git.
import { existsSync, statSync } from 'node:fs';
import path from 'node:path';
import { addGitIgnorePatterns, keepFileOutOfGit } from '@colonnade/service-kit/git-ignore';
import type { Installation } from './installation.ts';

/** The folders in `files` stay visible to git, so that the operator's own `!` line can exempt a file. */
const IGNORED_PATTERNS = ['/files/**/*', '!/files/**/', '*.tar.age'];

/** Covers `files`, downloaded backups, and the recovery key if it is in this folder. */
export function keepOperatorFilesOutOfGit({ dir, recoveryKey }: Installation): void {
  if (['secrets', 'files'].some((name) => existsSync(path.join(dir, name))))
    addGitIgnorePatterns(dir, IGNORED_PATTERNS);
  if (recoveryKey === undefined || !path.resolve(recoveryKey).startsWith(`${dir}/`)) return;
  if (statSync(recoveryKey, { throwIfNoEntry: false })?.isFile()) keepFileOutOfGit(recoveryKey);
}
