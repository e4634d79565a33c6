// The `doctor` check for certificates that are about to expire.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { computeExpiryThreshold, DAY_MS, REPLACE_CA_DOCS_LINK } from '@colonnade/contracts';
import { OWN_CERTIFICATE_PROBLEM } from '@colonnade/health';
import { listCertificatesInUse } from '@colonnade/service-kit/vitals';
import { daysUntil } from './certificates.ts';
import { CONSOLE_CERTIFICATE_FILE } from './console-certificate.ts';
import { runOnHost } from './hosts/shell.ts';
import type { Installation } from './installation.ts';
import { CONFIG_ROOT } from './parts.ts';

/** `deploy` cannot renew a file that the operator supplied. */
export type CertificateFile = { name: string; pem: string; isOperatorSupplied?: boolean };

/** Prints the certificates in each subfolder, with a line that names the file before each one. */
export const LIST_CERTIFICATES_COMMAND = 'tail -v -n +1 */*.crt';

export async function readHostCertificates(site: Installation, host: string): Promise<CertificateFile[]> {
  return parseCertificateListing(
    await runOnHost(site, host, `cd ${CONFIG_ROOT}; ${LIST_CERTIFICATES_COMMAND}`),
    site.dir,
  );
}

/** @param dir the folder of colonnade.yaml. The operator's own files are named relative to it */
export function parseCertificateListing(listing: string, dir: string): CertificateFile[] {
  return Array.from(listing.matchAll(/==> (\S+) <==(.*?)(?===> |$)/gsu), ([, file = '', pem = '']) => {
    if (file === `proxy/${CONSOLE_CERTIFICATE_FILE}`)
      return { name: `secrets/${CONSOLE_CERTIFICATE_FILE}`, pem, isOperatorSupplied: true };
    return existsSync(path.join(dir, 'files', file))
      ? { name: `files/${file}`, pem, isOperatorSupplied: true }
      : { name: `${CONFIG_ROOT}/${file}`, pem };
  });
}

/**
 * @throws Error that names the file, if a certificate has less than `warnDays` left. A short-lived one passes until its
 * renewal is overdue, unless it is a CA, which someone has to replace by hand
 */
export function checkCertificateExpiry(files: readonly CertificateFile[], warnDays: number): string {
  const certificates = files
    .flatMap((file) => listCertificatesInUse(file.pem).map((certificate) => ({ ...certificate, file })))
    .sort((a, b) => a.ends_at_ms - b.ends_at_ms);
  if (certificates[0] === undefined)
    throw new Error('there are no certificates: run "colonnade deploy apply"');
  const limits = { leftMs: warnDays * DAY_MS, leftShare: OWN_CERTIFICATE_PROBLEM.limits.leftShare };
  const overdue = certificates.find(
    (certificate) =>
      Date.now() >
      computeExpiryThreshold(
        certificate.ends_at_ms,
        certificate.is_ca ? undefined : certificate.lifetime_ms,
        limits,
      ),
  );
  const { name, file, is_ca, ends_at_ms } = overdue ?? certificates[0];
  if (overdue === undefined) return `valid for ${daysUntil(new Date(ends_at_ms))} more days`;
  const deployAdvice = is_ca ? `replace the CA (${REPLACE_CA_DOCS_LINK})` : 'deploy again to renew it';
  const advice = file.isOperatorSupplied ? 'replace that file and deploy again' : deployAdvice;
  throw new Error(`${name} in ${file.name} is valid until ${new Date(ends_at_ms).toISOString()}: ${advice}`);
}
