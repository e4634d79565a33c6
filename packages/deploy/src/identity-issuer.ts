// The API's address is the issuer of workload identities, so they end when it changes.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { shellQuote } from '@colonnade/contracts/shell-quote';
import type { InstalledInstance } from './hosts/installed.ts';
import type { Installation } from './installation.ts';
import { getConfigDir } from './parts.ts';
import { GITOPS_DIR } from './runtimes/kubernetes/files.ts';

const setsIssuer = (start: string, url: string) => start.includes(`KMS_IDENTITY_ISSUER=${shellQuote(url)}\n`);

export function changesIdentityIssuer(
  { url }: Pick<Installation, 'url'>,
  installed: readonly InstalledInstance[],
): boolean {
  return installed.some(({ part, files }) => part === 'crypto-kms' && !setsIssuer(files.start ?? '', url));
}

/** Returns the effect to confirm. */
export function warnAboutNewIdentityIssuer(
  site: Pick<Installation, 'url' | 'print'>,
  installed: readonly InstalledInstance[],
): string[] {
  if (!changesIdentityIssuer(site, installed)) return [];
  printWarning(site);
  return ["end every workload identity by changing the API's address"];
}

/** `deploy files` cannot see what runs, so it goes by the files in `dir`. Call this before replacing them. */
export function warnAboutNewIdentityIssuerInFiles(site: Installation, dir: string): void {
  const readFiles = (pattern: string) =>
    globSync(pattern, { cwd: dir }).map((name) => readFileSync(path.join(dir, name), 'utf8'));
  const starts = readFiles(`*${getConfigDir('crypto-kms')}/start`);
  // The manifests have the issuer only in a Secret, which the operator deletes after use.
  const urls = readFiles(`${GITOPS_DIR}/review.txt`).flatMap(
    (summary) => /^url: ["']?([^\s"']+)/mu.exec(summary)?.[1] ?? [],
  );
  if (starts.some((start) => !setsIssuer(start, site.url)) || urls.some((url) => url !== site.config.url))
    printWarning(site);
}

function printWarning({ url, print }: Pick<Installation, 'url' | 'print'>): void {
  print(
    `warning: the API's address changes to ${url}, which ends every workload identity. Enroll any masters and hosts that use one again, and update the systems that verify them`,
  );
}
