import type { EstateLocation } from '@colonnade/estate-store';
import { usageError } from '../errors.ts';
import { readPrivateFile } from './profiles.ts';

/**
 * Builds an estate's connection settings. The password always comes from a file, never from the command line.
 * @throws ColonnadeError `misconfigured` naming the option
 */
export async function readStoreLocation(
  option: string,
  url: string,
  options: Record<
    'user' | 'password-file' | 'auth-database' | 'ca-file' | 'certificate-key-file',
    string | undefined
  >,
): Promise<EstateLocation> {
  const { user, 'password-file': passwordFile, 'auth-database': authDatabase, 'ca-file': caFile } = options;
  if (/^mongodb.*@/su.test(url))
    throw usageError(
      `--${option} contains a user name: pass the user and the password file in their own options`,
    );
  const location = await parseStoreUrl(option, url);
  if (location.kind === 'sqlite') return location;
  const password =
    passwordFile === undefined ? undefined : readPrivateFile(passwordFile, 'the password file')?.trimEnd();
  if (passwordFile !== undefined && password === undefined)
    throw usageError(`${passwordFile} does not exist`);
  const certificateKeyFile = options['certificate-key-file'];
  const isTls = caFile !== undefined || certificateKeyFile !== undefined;
  return { ...location, user, password, authDatabase, ...(isTls && { tls: { caFile, certificateKeyFile } }) };
}

async function parseStoreUrl(option: string, url: string): Promise<EstateLocation> {
  // Import lazily, because this package loads both store drivers, which other commands don't need.
  const { parseEstateLocation } = await import('@colonnade/estate-store');
  try {
    return parseEstateLocation(url);
  } catch (error) {
    throw usageError(`--${option} ${error instanceof Error ? error.message : String(error)}`);
  }
}
