// The operator's certificate for `console_url`. `deploy` reads its files, and never writes them.
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { ColonnadeError } from '@colonnade/contracts';
import { splitCertificates } from '@colonnade/service-kit/vitals';
import type { InstalledInstance } from './hosts/installed.ts';
import type { Installation } from './installation.ts';
import { getErrorMessage } from './text.ts';

/** These have the same names in `secrets` and in the proxy's folder. */
export const CONSOLE_CERTIFICATE_FILE = 'console.crt';
export const CONSOLE_KEY_FILE = 'console.key';

const PEM_BLOCK_PATTERN = /-----BEGIN ([A-Z0-9 ]+)-----(?:(?!-----).)+-----END \1-----/gsu;

export const isConsoleCertificateFile = (name: string): boolean =>
  name === CONSOLE_CERTIFICATE_FILE || name === CONSOLE_KEY_FILE;

export type ConsoleCertificate = {
  hostname: string;
  leaf: X509Certificate;
  /** The leaf's issuer, followed by that one's issuer, and so on. */
  issuers: readonly X509Certificate[];
  /** The chain and the key as clean PEM, however the operator's files are formatted and ordered. */
  chainPem: string;
  keyPem: string;
};

const createRefusal = (site: Installation, file: string, reason: string): ColonnadeError =>
  new ColonnadeError('misconfigured', `nothing was changed: ${site.secrets.path(file)} ${reason}`);

/**
 * Checks everything but the dates.
 * @returns undefined without `console_url`
 * @throws ColonnadeError `misconfigured`
 */
export function readConsoleCertificate(site: Installation): ConsoleCertificate | undefined {
  if (site.config.console_url === undefined) return undefined;
  const { hostname } = new URL(site.config.console_url);
  const refuse = (reason: string) => createRefusal(site, CONSOLE_CERTIFICATE_FILE, reason);
  const certificates = readCertificates(site);
  const key = readKey(site);
  const leaf = certificates.find((certificate) => certificate.checkPrivateKey(key));
  if (leaf === undefined)
    throw refuse(`has no certificate for the key in ${CONSOLE_KEY_FILE}. Copy both files of the same pair`);
  // Browsers ignore the subject's common name.
  if (leaf.checkHost(hostname, { subject: 'never' }) === undefined)
    throw refuse(
      `is not valid for ${hostname}, the name in "console_url". Its alternative names are: ${leaf.subjectAltName ?? 'none'}`,
    );
  const issuers = listIssuers(leaf, certificates);
  // A cross-signed CA has several paths to a root, and `issuers` follows only one of them.
  const linked = new Set(certificates.filter((certificate) => certificate.checkPrivateKey(key)));
  for (const subject of linked)
    for (const candidate of certificates) if (subject.checkIssued(candidate)) linked.add(candidate);
  const stray = certificates.find((certificate) => !linked.has(certificate));
  if (stray !== undefined)
    throw refuse(
      `has certificates that do not form a chain: nothing links yours to "${stray.subject?.replaceAll('\n', ', ')}". Use the full chain from your CA`,
    );
  const chainPem = [leaf, ...issuers].join('');
  const keyPem = String(key.export({ type: 'pkcs8', format: 'pem' }));
  try {
    // HAProxy would not start with a key or signature that OpenSSL considers too weak.
    createSecureContext({ cert: chainPem, key: keyPem, ciphers: 'DEFAULT:@SECLEVEL=2' });
  } catch (error) {
    throw refuse(`cannot be used for TLS (${getErrorMessage(error)}). Ask your CA for a new one`);
  }
  return { hostname, leaf, issuers, chainPem, keyPem };
}

/**
 * Refuses to install a certificate that browsers would reject. One that the proxies already have gets only a warning,
 * so that it can't block an unrelated change.
 * @param installed omit this to get a warning in any case, as a restore does
 * @throws ColonnadeError `misconfigured`
 */
export function checkConsoleCertificate(site: Installation, installed?: readonly InstalledInstance[]): void {
  const file = site.secrets.path(CONSOLE_CERTIFICATE_FILE);
  const certificate = readConsoleCertificate(site);
  if (certificate === undefined) {
    if (site.secrets.has(CONSOLE_CERTIFICATE_FILE))
      site.print(`warning: ${file} is not used, because colonnade.yaml has no "console_url"`);
    return;
  }
  const { leaf, issuers, chainPem } = certificate;
  if (issuers.length === 0 && leaf.infoAccess?.includes('CA Issuers'))
    site.print(
      `warning: ${file} lacks its issuer's certificate, which some clients need. Use the full chain`,
    );
  const problem = findDateProblem(certificate);
  if (problem === undefined) return;
  if (installed?.every(({ files }) => files[CONSOLE_CERTIFICATE_FILE] !== chainPem))
    throw createRefusal(site, CONSOLE_CERTIFICATE_FILE, problem);
  site.print(`warning: ${file} ${problem}`);
}

function findDateProblem({ leaf, issuers: [issuer] }: ConsoleCertificate): string | undefined {
  const now = new Date();
  if (leaf.validToDate < now) return `expired at ${leaf.validToDate.toISOString()}. Renew it`;
  if (leaf.validFromDate > now)
    return `is not valid until ${leaf.validFromDate.toISOString()}. Check this machine's clock, or wait`;
  if (issuer !== undefined && issuer.validToDate < now)
    return `has an issuer's certificate that expired at ${issuer.validToDate.toISOString()}. Use your CA's current chain`;
  return undefined;
}

function listIssuers(subject: X509Certificate, candidates: readonly X509Certificate[]): X509Certificate[] {
  const others = candidates.filter(({ fingerprint256 }) => fingerprint256 !== subject.fingerprint256);
  const issuer = others
    .toSorted((a, b) => Number(b.validToDate) - Number(a.validToDate))
    .find((candidate) => subject.checkIssued(candidate));
  return issuer === undefined ? [] : [issuer, ...listIssuers(issuer, others)];
}

function readText(site: Installation, file: string): string {
  const text = site.secrets.find(file);
  if (text !== undefined) return text;
  throw createRefusal(site, file, 'is missing. Add it, or remove "console_url" from colonnade.yaml');
}

function readCertificates(site: Installation): X509Certificate[] {
  const refuse = (reason: string) => createRefusal(site, CONSOLE_CERTIFICATE_FILE, reason);
  const text = readText(site, CONSOLE_CERTIFICATE_FILE);
  const blocks = splitCertificates(text);
  const damaged = 'has a truncated or damaged certificate. Copy the file again';
  // `splitCertificates` skips a block that lacks either end.
  if (/-----(?:BEGIN|END)/u.test(text.replaceAll(PEM_BLOCK_PATTERN, ''))) throw refuse(damaged);
  if (blocks.length === 0)
    throw refuse('has no certificate in PEM format, which begins with "-----BEGIN CERTIFICATE-----"');
  try {
    return blocks.map((block) => new X509Certificate(block));
  } catch {
    throw refuse(damaged);
  }
}

function readKey(site: Installation): KeyObject {
  const refuse = (reason: string) => createRefusal(site, CONSOLE_KEY_FILE, reason);
  const text = readText(site, CONSOLE_KEY_FILE);
  if (/^(?:-----BEGIN |Proc-Type: 4,)ENCRYPTED\b/mu.test(text))
    throw refuse(
      `has a passphrase, which the proxy cannot enter. Remove it with "openssl pkey -in KEY -out secrets/${CONSOLE_KEY_FILE}"`,
    );
  try {
    return createPrivateKey(text);
  } catch {
    throw refuse('has no private key in PEM format, or a damaged one');
  }
}
