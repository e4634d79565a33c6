// Finishes replacing a CA. Hosts are updated one at a time, so they must all have certificates from the new CA before
// any of them stops trusting the old one.
import { X509Certificate } from 'node:crypto';
import { globSync } from 'node:fs';
import { ColonnadeError } from '@colonnade/contracts';
import { splitCertificates } from '@colonnade/service-kit/vitals';
import { isGeneratedCa } from './certificates.ts';
import { isConsoleCertificateFile } from './console-certificate.ts';
import { type InstalledCredential, isCaFile } from './credentials.ts';
import type { SecretsFolder } from './secrets.ts';

export const isCaCertificateFile = (name: string): boolean => isCaFile(name) && name.endsWith('.crt');

/** The replaced CAs in a file such as `ca.crt`. Those that the operator added may still be needed, so they don't count. */
export const listPreviousCas = (secrets: SecretsFolder, file: string): string[] =>
  splitCertificates(secrets.find(file) ?? '')
    .slice(1)
    .filter(isGeneratedCa);

/** The names of the certificates that those CAs issued. */
export function listIssuedByPreviousCas(secrets: SecretsFolder, file: string): string[] {
  const previousCas = listPreviousCas(secrets, file).map((pem) => new X509Certificate(pem));
  return globSync('*.crt', { cwd: secrets.path('') }).filter((name) => {
    if (isConsoleCertificateFile(name)) return false;
    const [leaf] = splitCertificates(secrets.get(name)).map((pem) => new X509Certificate(pem));
    return leaf?.ca === false && previousCas.some((ca) => leaf.checkIssued(ca));
  });
}

/** Removes the certificates of replaced CAs so that they are reissued or, if there are none, removes those CAs. */
export function retirePreviousCas(secrets: SecretsFolder, file: string): void {
  const issuedFiles = listIssuedByPreviousCas(secrets, file);
  for (const name of issuedFiles) secrets.remove(name);
  if (issuedFiles.length > 0) return;
  const previousCas = listPreviousCas(secrets, file);
  const remainingCas = splitCertificates(secrets.get(file)).filter(
    (pem, index) => index === 0 || !previousCas.includes(pem),
  );
  secrets.put(file, remainingCas.join('\n'));
}

/** @throws ColonnadeError `misconfigured` if the hosts have not completed the previous step */
export function requirePreviousCaStepApplied(
  secrets: SecretsFolder,
  renewed: readonly string[],
  credentials: readonly InstalledCredential[],
): void {
  if (!renewed.some(isCaCertificateFile)) return;
  const outdatedCredential = credentials.find(
    ({ name, matches }) =>
      name.endsWith('.crt') && !isConsoleCertificateFile(name) && !matches(secrets.find(name) ?? ''),
  );
  if (outdatedCredential === undefined) return;
  throw new ColonnadeError(
    'misconfigured',
    `nothing was changed: a host does not have the current ${outdatedCredential.name} yet. Run "colonnade deploy apply" without --renew first`,
  );
}

/** Returns the next step for each CA that this run has worked on. */
export function adviseOnCaRotation(secrets: SecretsFolder, renewed: readonly string[]): string[] {
  return renewed.filter(isCaFile).flatMap((name) => {
    const file = name.replace(/key$/u, 'crt');
    if (listPreviousCas(secrets, file).length === 0) return [];
    if (name === file) return `To stop trusting the old CA, apply with --renew ${file} once more.`;
    return `Once everything trusts the new ${file}, apply with --renew ${file} to reissue the certificates.`;
  });
}
