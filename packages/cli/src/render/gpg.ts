import { runProgram } from '@colonnade/service-kit/subprocess';
import { usageErrorWithoutHelp } from '../errors.ts';

const FINGERPRINT = /^(?:0x)?(?:[0-9a-f]{40}|[0-9a-f]{64})$/iu;

/**
 * Returns a function that encrypts text for the recipient. The text reaches gpg through a pipe, never through a file.
 * It encrypts once as a test, so that an unusable key is reported before any secret is revealed.
 * @throws ColonnadeError `misconfigured`
 */
export async function createGpgEncryptor(
  recipient: string,
  env: NodeJS.ProcessEnv,
): Promise<(text: string) => Promise<string>> {
  // gpg shows fingerprints in groups of four digits.
  const isFingerprint = FINGERPRINT.test(recipient.replaceAll(' ', ''));
  const args = [
    '--batch',
    '--no-tty',
    '--status-fd',
    '2',
    '--armor',
    '--output',
    '-',
    // Override gpg.conf, which could fetch a stranger's key from the network or add more recipients.
    '--no-auto-key-locate',
    '--no-encrypt-to',
    // A full fingerprint identifies the key, so the web of trust has nothing to add.
    ...(isFingerprint ? ['--trust-model', 'always'] : []),
    '--recipient',
    isFingerprint ? recipient.replaceAll(' ', '') : recipient,
    '--encrypt',
  ];
  const encrypt = async (text: string) => {
    const { exitCode, error, stdout, stderr } = await runProgram('gpg', args, { env, input: text });
    if (exitCode === 0) return String(stdout);
    if (error?.code === 'ENOENT')
      throw usageErrorWithoutHelp('--gpg needs gpg, which is not on the PATH. Install GnuPG.');
    throw usageErrorWithoutHelp(describeFailure(recipient, stderr));
  };
  await encrypt('test');
  return encrypt;
}

/** Reads gpg's status lines, because its messages are translated and report an expired key as a missing one. */
function describeFailure(recipient: string, stderr: string): string {
  const hasStatus = (status: string) => stderr.includes(`[GNUPG:] ${status} `);
  if (!hasStatus('INV_RECP')) {
    const lastMessage = stderr.match(/^gpg: .*/gmu)?.at(-1);
    return `gpg failed: ${lastMessage?.slice('gpg: '.length) ?? 'it gave no reason'}`;
  }
  if (hasStatus('INV_RECP 10'))
    return `gpg does not trust the key ${recipient}. Check that it is the master's key, then pass its full fingerprint to --gpg.`;
  if (!hasStatus('KEY_CONSIDERED'))
    return `gpg has no public key for ${recipient}. Import the master's key with gpg --import.`;
  if (hasStatus('KEYEXPIRED'))
    return `the key ${recipient} has expired. Extend it on the master, and import it again.`;
  return `the key ${recipient} cannot encrypt, because it is revoked or only for signing. Choose another key.`;
}
