// Hands the file of `--recovery-key` to the age program.
import { existsSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';

const MAX_KEY_FILE_BYTES = 65_536;
const PIPED_KEY_FILE = '/dev/fd/4';
/** Takes the key from the first line of its input, so that the key is never in an argument or on disk. */
const PIPE_KEY_SCRIPT = `read -r key; { printf %b "$key" | age --decrypt --identity ${PIPED_KEY_FILE} 4<&0 <&3; } 3<&0`;

/** The program's input is `preamble`, followed by the encrypted data. */
export type DecryptionCommand = { program: string; args: string[]; preamble: string };

/** @throws ColonnadeError `misconfigured` */
export function buildDecryptionCommand(recoveryKey: string): DecryptionCommand {
  if (!existsSync(recoveryKey))
    throw new ColonnadeError('misconfigured', `--recovery-key: there is no file ${recoveryKey}`);
  const text = readCleanedKey(recoveryKey);
  if (text === undefined)
    return { program: 'age', args: ['--decrypt', '--identity', path.resolve(recoveryKey)], preamble: '' };
  const line = text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
  return { program: '/bin/sh', args: ['-c', PIPE_KEY_SCRIPT], preamble: `${line}\n` };
}

/**
 * Undoes what an editor may have added, because age accepts only UTF-8 without a byte order mark or stray spaces.
 * @returns undefined if age should read the file itself: it is clean, binary, unreadable or a pipe
 */
function readCleanedKey(file: string): string | undefined {
  try {
    const stats = statSync(file);
    if (!stats.isFile() || stats.size > MAX_KEY_FILE_BYTES) return undefined;
    const bytes = readFileSync(file);
    const lines = decodeTextFile(bytes, file).split(/\r\n?|\n/u);
    const text = lines.map((line) => line.trim()).join('\n');
    return text === String(bytes) ? undefined : text;
  } catch {
    return undefined;
  }
}

/** Drops the rest of age's complaint about a line of the key file, in case it quotes that line. */
export const redactAgeError = (message: string): string =>
  message
    .replace(
      /(?:reading ".*)?error at line (\d+).*/su,
      'line $1 is not a private key from age-keygen, or is a post-quantum key that needs age 1.3 or later',
    )
    .replaceAll(`"${PIPED_KEY_FILE}"`, 'the key');
