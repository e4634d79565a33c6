import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { keepFileOutOfGit } from '@colonnade/service-kit/git-ignore';
import type { ValueObject } from '@colonnade/value';
import { createFileErrorHandler, usageErrorWithoutHelp } from '../errors.ts';
import type { Session } from '../session.ts';
import { parseOptionalSeconds } from '../terminal/option-values.ts';
import { formatValue, getAllFields, showResult } from '../terminal/results.ts';
import { formatAge } from '../terminal/times.ts';
import { printWriteSummary } from '../terminal/write-summary.ts';

/** Writes each one-time credential to a new file with mode 0600, in a folder with mode 0700. */
export async function saveCredentials(dir: string, files: Readonly<Record<string, string>>): Promise<void> {
  await mkdir(dir, { recursive: true, mode: 0o700 });
  for (const [name, text] of Object.entries(files)) {
    await writeFile(path.join(dir, name), `${text}\n`, { mode: 0o600, flag: 'wx' });
    keepFileOutOfGit(path.join(dir, name));
  }
}

/**
 * Checks that these files can be created. Call this before creating the credentials, which are shown only once.
 * @throws ColonnadeError `misconfigured`
 */
export async function assertCanCreateFiles(dir: string, names: readonly string[]): Promise<void> {
  try {
    await mkdir(dir, { recursive: true, mode: 0o700 });
    for (const name of names) {
      const file = path.join(dir, name);
      await writeFile(file, '', { mode: 0o600, flag: 'wx' });
      await rm(file);
    }
  } catch (error) {
    const { code, syscall, path: file } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST' && syscall === 'open')
      throw usageErrorWithoutHelp(`${file} exists and will not be overwritten; choose another folder`);
    createFileErrorHandler(dir, 'cannot take new files')(error as NodeJS.ErrnoException);
  }
}

/** Saves a one-time secret to a file with mode 0600 instead of printing it. */
export const SAVE_OPTION = {
  save: {
    value: 'DIR',
    help: 'write the token to a file named "token" (0600) in this folder instead of showing it',
  },
} as const;

/** Writes the `token` file to a folder and prints its path. */
export async function saveToken({ out }: Session, dir: string, token: string): Promise<void> {
  await saveCredentials(dir, { token });
  out.note(`token is in ${path.join(dir, 'token')}`);
}

/** Creates a token and shows it, or saves it and shows only the other fields. */
export async function createAndShowToken(
  session: Session,
  saveDir: string | undefined,
  create: () => Promise<ValueObject>,
): Promise<void> {
  if (saveDir !== undefined) await assertCanCreateFiles(saveDir, ['token']);
  const value = await create();
  const { token, ...rest } = value;
  if (saveDir !== undefined) await saveCredentials(saveDir, { token: formatValue(token) });
  const file = saveDir === undefined ? undefined : path.join(saveDir, 'token');
  const expiry =
    typeof value.expires_at === 'string' ? `expires ${formatAge(value.expires_at)}` : 'never expires';
  // A script that runs under "ssh -t" finds the token by its label.
  const details =
    file === undefined
      ? [
          `The token ${expiry}. Save it now, because it is shown only once:`,
          '',
          `token  ${formatValue(token)}`,
          '',
        ]
      : [`The token is in ${file}, and ${expiry}.`];
  if (await printWriteSummary(session, rest, details)) return;
  session.out.note(file === undefined ? 'the token is shown only once: save it now' : `token is in ${file}`);
  await showResult(session, file === undefined ? value : rest, getAllFields);
}

/** Options for the one-time token that a host exchanges for an identity. */
export const ENROLL_OPTIONS = {
  ...SAVE_OPTION,
  'expires-in': {
    value: 'SPAN',
    help: 'how long the token is valid: seconds, or 90m, 8h, 7d (default: an hour; at most a week)',
  },
} as const;

/** @throws ColonnadeError `misconfigured` */
export function buildEnrollBody({ options }: { options: { 'expires-in': string | undefined } }) {
  return { expires_in_s: parseOptionalSeconds('expires-in', options['expires-in']) };
}
