import { usageError } from '../errors.ts';

/**
 * Validates `--confirm`.
 * @param source the command that prints the digest
 * @throws ColonnadeError `misconfigured`
 */
export function assertValidDigest(confirm: string | undefined, source: string): void {
  if (confirm === undefined || /^[0-9a-f]{64}$/u.test(confirm)) return;
  throw usageError(`--confirm takes the 64 digits that "colonnade ${source}" prints after "Digest"`);
}
