// The `doctor` check for certificates that are about to expire.
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { HEALTH_CHECKS, nearsEndAt } from '@colonnade/contracts';
import { daysUntil } from './certificates.ts';
import { runOn } from './hosts/shell.ts';
import type { Installation } from './installation.ts';
import { CONFIG_ROOT } from './parts.ts';

/** `isOwn` marks a file that the operator supplied, which `deploy` cannot renew. */
export type CertificateFile = { name: string; pem: string; isOwn?: boolean };

const DAY_MS = 86_400_000;
export const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/gu;

/** Prints the certificates in each subfolder, with a line that names the file before each one. */
export const LIST_CERTIFICATES = 'tail -v -n +1 */*.crt';

export async function readHostCertificates(site: Installation, host: string): Promise<CertificateFile[]> {
  return splitListing(await runOn(site, host, `cd ${CONFIG_ROOT}; ${LIST_CERTIFICATES}`), site.dir);
}

/** @param dir the folder of colonnade.yaml. The operator's own files are named relative to it */
export function splitListing(listing: string, dir: string): CertificateFile[] {
  return Array.from(listing.matchAll(/==> (\S+) <==(.*?)(?===> |$)/gsu), ([, file = '', pem = '']) =>
    existsSync(path.join(dir, 'files', file))
      ? { name: `files/${file}`, pem, isOwn: true }
      : { name: `${CONFIG_ROOT}/${file}`, pem },
  );
}

/**
 * @throws Error that names the file, if a certificate has less than `warnDays` left. A short-lived one passes until its
 * renewal is overdue, unless it is a CA, which someone has to replace by hand
 */
export function checkCertificates(files: readonly CertificateFile[], warnDays: number): string {
  const all = files
    .flatMap((file) =>
      Array.from(file.pem.matchAll(PEM), ([pem]) => ({ ...file, certificate: new X509Certificate(pem) })),
    )
    .sort((a, b) => +a.certificate.validToDate - +b.certificate.validToDate);
  if (all[0] === undefined) throw new Error('there are no certificates: run "colonnade deploy apply"');
  const limits = { leftMs: warnDays * DAY_MS, leftShare: HEALTH_CHECKS.own_certificate.limits.leftShare };
  const overdue = all.find(
    ({ certificate: { validFromDate: from, validToDate: to, ca } }) =>
      Date.now() > nearsEndAt(+to, ca ? undefined : +to - +from, limits),
  );
  if (overdue === undefined) return `valid for ${daysUntil(all[0].certificate.validToDate)} more days`;
  const { name, isOwn, certificate } = overdue;
  const { subject, validToDate, ca } = certificate;
  const ofDeploy = ca ? 'replace the CA' : 'deploy again to renew it';
  const advice = isOwn ? 'replace that file and deploy again' : ofDeploy;
  throw new Error(`${subject} in ${name} is valid until ${validToDate.toISOString()}: ${advice}`);
}
