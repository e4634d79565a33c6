// The API's address is the issuer of workload identities, so they end when it changes.
import { shellQuote } from '@colonnade/contracts/shell-quote';
import type { InstalledInstance } from './hosts/installed.ts';
import type { Installation } from './installation.ts';

export function changesIdentityIssuer(
  { url }: Pick<Installation, 'url'>,
  installed: readonly InstalledInstance[],
): boolean {
  return installed.some(
    ({ part, files }) =>
      part === 'crypto-kms' && !files.start?.includes(`KMS_IDENTITY_ISSUER=${shellQuote(url)}\n`),
  );
}

export function warnAboutNewIdentityIssuer(
  site: Pick<Installation, 'url' | 'print'>,
  installed: readonly InstalledInstance[],
): void {
  if (!changesIdentityIssuer(site, installed)) return;
  site.print(
    `warning: the API's address changes to ${site.url}, which ends every workload identity. Enroll any masters and hosts that use one again, and update the systems that verify them`,
  );
}
