import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';
import { refusal } from '../errors.ts';
import type { Session } from '../session.ts';
import { allFields, show, textOf } from '../terminal/answers.ts';
import { secondsIfGiven } from '../terminal/option-values.ts';

/** Writes what is shown only once, each into a new file of mode 0600 in a folder of mode 0700. */
export async function saveCredentials(dir: string, files: Readonly<Record<string, string>>): Promise<void> {
  await mkdir(dir, { recursive: true, mode: 0o700 });
  for (const [name, text] of Object.entries(files)) {
    await writeFile(path.join(dir, name), `${text}\n`, { mode: 0o600, flag: 'wx' });
  }
}

/** Whether files of these names can be made there. Asked before what they will hold is made. @throws ColonnadeError `misconfigured` */
export async function checkFolder(dir: string, names: readonly string[]): Promise<void> {
  try {
    await mkdir(dir, { recursive: true, mode: 0o700 });
    for (const name of names) {
      const file = path.join(dir, name);
      await writeFile(file, '', { mode: 0o600, flag: 'wx' });
      await rm(file);
    }
  } catch (thrown) {
    const { code, message, syscall, path: file } = thrown as NodeJS.ErrnoException;
    if (code === 'EEXIST' && syscall === 'open')
      throw refusal(`${file} exists, and is never overwritten; name another folder`);
    throw new ColonnadeError('misconfigured', `new files cannot be created in ${dir}: ${code ?? message}`);
  }
}

/** Where a secret that is shown only once goes: into a file of mode 0600, or onto the screen. */
export const SAVE_OPTION = {
  save: {
    value: 'DIR',
    help: 'write the token to the file "token" in this folder, mode 0600, and do not show it',
  },
} as const;

/** Writes the file `token` into a folder, and says where it is. */
export async function saveToken({ out }: Session, dir: string, token: string): Promise<void> {
  await saveCredentials(dir, { token });
  out.note(`token is in ${path.join(dir, 'token')}`);
}

/** Has a token made, and shows it, or saves it and shows the rest. */
export async function makeToken(
  session: Session,
  save: string | undefined,
  make: () => Promise<ValueObject>,
): Promise<void> {
  if (save !== undefined) await checkFolder(save, ['token']);
  const value = await make();
  if (save === undefined) {
    session.out.note('the token is shown only once: save it now');
    return await show(session, value, allFields);
  }
  const { token, ...rest } = value;
  await saveToken(session, save, textOf(token));
  await show(session, rest, allFields);
}

/** Options for the one-time token with which a host gets an identity. */
export const ENROL_OPTIONS = {
  ...SAVE_OPTION,
  'expires-in': {
    value: 'SPAN',
    help: 'how long the token is valid: seconds, or 90m, 8h, 7d (default: an hour; at most a week)',
  },
} as const;

/** @throws ColonnadeError `misconfigured` */
export function enrolBody({ options }: { options: { 'expires-in': string | undefined } }) {
  return { expires_in_s: secondsIfGiven('expires-in', options['expires-in']) };
}
