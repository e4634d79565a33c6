import { readFileSync, statSync } from 'node:fs';
import { inspect } from 'node:util';
import { ColonnadeError } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';

/** A secret setting. Logging, printing or serializing it gives `[secret]`; only `reveal()` returns the value. */
export type Secret = { reveal(): string; toString(): string; toJSON(): string };

export function createSecret(text: string): Secret {
  const redact = () => '[secret]';
  return Object.freeze({ reveal: () => text, toString: redact, toJSON: redact, [inspect.custom]: redact });
}

const privateFiles = new Set<string>();

export const wasReadAsPrivateFile = (path: string): boolean => privateFiles.has(path);

/**
 * Reads a secret file, which must be accessible only to its owner.
 * @param setting the environment variable that names the file
 * @throws ColonnadeError `misconfigured`, naming the setting, file and mode
 */
export function readPrivateFile(path: string, setting: string): Buffer {
  let mode: number;
  try {
    mode = statSync(path).mode & 0o777;
    privateFiles.add(path);
    if ((mode & 0o077) === 0) return readFileSync(path);
  } catch (cause) {
    throw new ColonnadeError('misconfigured', `${setting}: ${path} cannot be read`, { cause });
  }
  throw new ColonnadeError(
    'misconfigured',
    `${setting}: ${path} has mode 0${mode.toString(8)}; others may read it: chmod 600 (or 400)${mode === 0o777 ? '. In WSL, chmod has no effect on a Windows drive: use a folder on the Linux file system' : ''}`,
  );
}

/** Like `readPrivateFile`, but returns a string without the trailing newline. */
export function readPrivateText(path: string, setting: string): string {
  return decodeTextFile(readPrivateFile(path, setting), `${setting}: ${path}`).replace(/\r?\n$/u, '');
}
