// Decrypts with the age program, which also handles keys with a passphrase.
import { buffer } from 'node:stream/consumers';
import { ColonnadeError } from '@colonnade/contracts';
import { pauseProgress } from '@colonnade/service-kit/progress';
import { type RunningProgram, startProgram } from '@colonnade/service-kit/subprocess';
import { buildDecryptionCommand, redactAgeError } from '../recovery-key.ts';
import { getErrorMessage } from '../text.ts';

export type DecryptionContext = { signal: AbortSignal; recoveryKey?: string | undefined };

const WRONG_KEY_PATTERN = /no identity matched/u;
const MISSING_PROGRAM_PATTERN = /^not found|age: (?:command )?not found/u;
const DAMAGE_PATTERN =
  /failed to (?:read|parse) header|bad header MAC|nonce|chunk|unexpected EOF|trailing data/u;

export const isWrongKeyError = (error: unknown): boolean => WRONG_KEY_PATTERN.test(getErrorMessage(error));

/**
 * `ended` rejects with ColonnadeError `unprocessable` if the input is damaged, and otherwise with `misconfigured`.
 * @param label what messages call the input
 * @throws ColonnadeError `misconfigured` without a key
 */
export function startDecryption({ signal, recoveryKey }: DecryptionContext, label: string): RunningProgram {
  if (recoveryKey === undefined)
    throw new ColonnadeError('misconfigured', `${label} is encrypted: add --recovery-key FILE`);
  const command = buildDecryptionCommand(recoveryKey);
  const program = startProgram(command.program, command.args, { signal }, redactAgeError);
  program.input.write(command.preamble);
  // age may ask for a passphrase or a PIN on /dev/tty.
  const pause = pauseProgress();
  const ended = program.ended
    .finally(() => pause[Symbol.dispose]())
    .catch((error) => {
      signal.throwIfAborted();
      const reason = getErrorMessage(error).replace(/^(?:age: )+(?:error: )?| age: report .*/gu, '');
      if (DAMAGE_PATTERN.test(reason))
        throw new ColonnadeError(
          'unprocessable',
          `${label} is damaged, or is not an age file (${reason}). Use another copy, or another backup`,
        );
      throw new ColonnadeError(
        'misconfigured',
        MISSING_PROGRAM_PATTERN.test(reason)
          ? 'age is not on the PATH of this machine: install the package "age"'
          : `${recoveryKey} cannot decrypt ${label}: ${reason}`,
      );
    });
  return { ...program, ended };
}

/** @throws any error from `startDecryption` */
export async function decryptBytes(
  context: DecryptionContext,
  encrypted: Buffer,
  label: string,
): Promise<Buffer> {
  const { input, output, ended } = startDecryption(context, label);
  input.end(encrypted);
  const [plain] = await Promise.all([buffer(output), ended]);
  return plain;
}
