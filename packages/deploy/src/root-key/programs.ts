// Runs the local programs that handle a root key. The key is always passed through pipes, never in arguments or files.

import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { describeKeyCommandFailure, KEY_COMMAND_TIMEOUT_S } from '@colonnade/keyring';
import { PACKAGE_ROOT } from '@colonnade/service-kit/programs';
import { type ProgramOptions, runProgramSync } from '@colonnade/service-kit/subprocess';
import type { Installation } from '../installation.ts';
import { getRootKeyScriptName } from '../jobs/job.ts';
import { buildDecryptionCommand, redactAgeError } from '../recovery-key.ts';
import { getErrorMessage } from '../text.ts';

/** The folder of the recipes in a release. `wrap` and `unwrap` find it as `$RECIPES`. */
export const PROTECTOR_RECIPES_DIR = 'infra/root-key';

/**
 * Encrypts a key to the recovery keys, in ASCII armor.
 * @throws ColonnadeError `misconfigured`
 */
export function encryptForRecovery(key: string, recipients: readonly string[]): string {
  const args = ['--encrypt', '--armor', ...recipients.flatMap((recipient) => ['--recipient', recipient])];
  return String(run('root_key.recovery: age', 'age', args, { input: `${key}\n` }));
}

/**
 * Decrypts with a recovery key. There is no time limit, because age may ask for a passphrase or a touch.
 * @param failure what an error says about the recovery key, such as "cannot decrypt FILE"
 * @throws ColonnadeError `misconfigured`
 */
export function decryptWithRecovery(recoveryKey: string, encrypted: string, failure: string): string {
  const { program, args, preamble } = buildDecryptionCommand(recoveryKey);
  try {
    return String(
      run(`${recoveryKey} ${failure}: age`, program, args, { input: preamble + encrypted }),
    ).trim();
  } catch (error) {
    throw new ColonnadeError('misconfigured', redactAgeError(getErrorMessage(error)));
  }
}

/**
 * Runs `wrap` or `unwrap` in the folder of colonnade.yaml.
 * @throws ColonnadeError `misconfigured`
 */
export function runWrapOrUnwrapCommand(site: Installation, verb: 'wrap' | 'unwrap', input: Buffer): Buffer {
  const output = run(`root_key.${verb}`, '/bin/sh', ['-c', site.config.root_key?.[verb] ?? ''], {
    input,
    cwd: site.dir,
    env: { ...process.env, RECIPES: path.join(PACKAGE_ROOT, PROTECTOR_RECIPES_DIR) },
    timeoutMs: KEY_COMMAND_TIMEOUT_S * 1000,
  });
  if (output.length > 0) return output;
  throw new ColonnadeError(
    'misconfigured',
    `root_key.${verb} printed nothing: it must write to standard output`,
  );
}

/**
 * In a job on a host, gets a root key from where crypto-kms does.
 * @throws ColonnadeError `misconfigured`
 */
export function runRootKeyScript({ dir }: Installation, keyName: string): string {
  const options = { cwd: dir, timeoutMs: KEY_COMMAND_TIMEOUT_S * 1000 };
  const label = 'the command that gets the root key for the drill';
  return String(run(label, '/bin/sh', ['-e', getRootKeyScriptName(keyName)], options)).trim();
}

function run(label: string, program: string, args: readonly string[], options: ProgramOptions): Buffer {
  const { error, exitCode, signal, stdout, stderr } = runProgramSync(program, args, options);
  if (exitCode === 0) return stdout;
  const code = error?.code;
  const createError = (reason: string) => new ColonnadeError('misconfigured', `${label} ${reason}`);
  if (code === 'ENOENT')
    throw createError(`is not on the PATH of this machine: install the package "${program}"`);
  if (code === 'ETIMEDOUT') throw createError(`did not finish within ${KEY_COMMAND_TIMEOUT_S} s`);
  const exitStatus = exitCode ?? signal;
  throw createError(
    describeKeyCommandFailure(exitStatus, exitStatus === null ? String(error?.message) : stderr),
  );
}
