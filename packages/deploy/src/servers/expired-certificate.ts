import { ColonnadeError } from '@colonnade/contracts';
import type { Installation } from '../installation.ts';
import { getErrorMessage } from '../text.ts';

/** @returns undefined unless a connection failed because the server's certificate, or its CA's, has expired */
export function toExpiredCertificateError(
  { config }: Installation,
  server: string,
  cause: unknown,
): ColonnadeError | undefined {
  if (!getErrorMessage(cause).includes('certificate has expired')) return undefined;
  const command = config.kubernetes
    ? '"colonnade deploy files" and apply its output'
    : '"colonnade deploy apply"';
  return new ColonnadeError(
    'unavailable',
    `the certificate of ${server} has expired. If this machine's clock is right, run ${command}`,
    { cause },
  );
}
