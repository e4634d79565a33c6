import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { accessSync, constants } from 'node:fs';
import { isIP } from 'node:net';
import { ColonnadeError, DAY_MS, REPLACE_CA_DOCS_LINK } from '@colonnade/contracts';
import { runProgramOrThrowSync } from '@colonnade/service-kit/subprocess';
import { splitCertificates } from '@colonnade/service-kit/vitals';
import type { Installation } from './installation.ts';
import type { SecretsFolder } from './secrets.ts';
import { computeDigest, getErrorMessage } from './text.ts';

/**
 * `ca` signs the certificates that clients verify. Each of the other CAs signs only the members of one NATS cluster, so
 * that no other part can join it.
 */
type CaName = 'ca' | 'routes-ca' | 'exchange-routes-ca';

const RENEW_DAYS = 60;
const GENERATED_SUBJECT_PREFIX = 'CN=Colonnade ';
const SERVER_EXTENSIONS = [
  'basicConstraints=critical,CA:FALSE',
  'extendedKeyUsage=serverAuth,clientAuth',
  'authorityKeyIdentifier=keyid',
];

const buildSignerArgs = (secrets: SecretsFolder, ca: CaName): string[] => [
  '-CA',
  secrets.path(`${ca}.crt`),
  '-CAkey',
  secrets.path(`${ca}.key`),
];

/** The number of whole days until `time`, or a negative number if it has passed. */
export const daysUntil = (time: Date): number => Math.floor((time.getTime() - Date.now()) / DAY_MS);

/** The certificate of a CA as PEM. A new CA is valid for ten years. */
export function ensureCaCertificate(secrets: SecretsFolder, name: CaName = 'ca'): string {
  return `${secrets.get(`${name}.crt`, () => signCa(secrets, name, name))}\n`;
}

/**
 * Gives a CA a new key. The old certificate stays in the file after the new one, so that the servers' certificates
 * remain valid until they are renewed.
 */
export function renewCa(secrets: SecretsFolder, name: string): void {
  const previousPem = secrets.find(`${name}.crt`) ?? '';
  secrets.remove(`${name}.key`);
  // Clients look up the issuer by name, so the new CA needs a different one.
  secrets.put(`${name}.crt`, `${signCa(secrets, name, `${name} ${Date.now()}`)}${previousPem}`);
}

/** Whether `deploy` made this CA. */
export const isGeneratedCa = (pem: string): boolean =>
  new X509Certificate(pem).subject.startsWith(GENERATED_SUBJECT_PREFIX);

function signCa(secrets: SecretsFolder, name: string, commonName: string): string {
  const extensions = ['basicConstraints=critical,CA:TRUE', 'keyUsage=critical,keyCertSign,cRLSign'];
  return signCertificate(secrets, name, extensions, ['-days', '3650'], commonName);
}

/**
 * Returns a certificate for the host names, with its key and CA. A new one lasts as long as the CA, so Apple's
 * browsers reject it, and need the certificate of `console_url`.
 * @throws ColonnadeError `misconfigured` if it is due and the CA has expired or lacks its key, or if openssl fails
 */
export function ensureCertificate(
  site: Pick<Installation, 'secrets' | 'print'>,
  name: string,
  hosts: readonly string[],
  ca: CaName = 'ca',
) {
  const { secrets } = site;
  const caPem = ensureCaCertificate(secrets, ca);
  const file = `${name}.crt`;
  if (isCertificateDue(secrets, name, hosts, ca)) {
    const names = [...new Set(hosts)].map((host) => `${isIP(host) ? 'IP' : 'DNS'}:${host}`).join(',');
    if (!secrets.has(`${ca}.key`)) {
      throw new ColonnadeError(
        'misconfigured',
        `${ca}.key is not there, so you must provide ${secrets.path(file)} and ${name}.key. The certificate must be valid now, for both servers and clients, with the names ${names}`,
      );
    }
    const caExpiry = new X509Certificate(caPem).validToDate;
    const days = Math.ceil((caExpiry.getTime() - Date.now()) / DAY_MS);
    if (days <= 0) {
      throw new ColonnadeError(
        'misconfigured',
        `${secrets.path(`${ca}.crt`)} expired on ${caExpiry.toISOString()}. Check this machine's clock, or replace the CA, beginning with --renew ${ca}.key (${REPLACE_CA_DOCS_LINK})`,
      );
    }
    keepOperatorCertificate(site, file, names);
    const extensions = [`subjectAltName=${names}`, ...SERVER_EXTENSIONS];
    secrets.put(
      file,
      signCertificate(secrets, name, extensions, [...buildSignerArgs(secrets, ca), '-days', String(days)]),
    );
  }
  return {
    'ca.crt': caPem,
    'tls.crt': `${secrets.get(file)}\n`,
    'tls.key': `${secrets.get(`${name}.key`)}\n`,
  };
}

/** Keeps a copy of a certificate that is about to be replaced, unless `deploy` issued it. Its key stays in use. */
function keepOperatorCertificate(
  { secrets, print }: Pick<Installation, 'secrets' | 'print'>,
  file: string,
  names: string,
): void {
  const pem = secrets.find(file);
  if (pem === undefined || new X509Certificate(pem).subject.startsWith(GENERATED_SUBJECT_PREFIX)) return;
  const copy = `${file}.replaced-${computeDigest(pem)}`;
  secrets.put(copy, pem);
  const hint = file.startsWith('proxy-') ? '. For a public certificate, use "console_url"' : '';
  print(
    `warning: secrets/${file} is your own certificate, but it expires within ${RENEW_DAYS} days or lacks one of the names ${names}. The CA issues a new one, and yours is kept as ${copy}${hint}`,
  );
}

/**
 * Returns a server certificate that is signed like the real ones. Its key is discarded, and nothing is saved.
 * @returns undefined if the CA cannot sign, which matters only once a real certificate is due
 */
export function issueSampleCertificate(secrets: SecretsFolder): string | undefined {
  const keyArgs = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-noenc', '-keyout', '/dev/null'];
  try {
    return issueCertificate('a sample', 'sample', SERVER_EXTENSIONS, [
      ...keyArgs,
      ...buildSignerArgs(secrets, 'ca'),
    ]);
  } catch {
    return undefined;
  }
}

/** Whether a certificate must be issued. Without the CA's key, the existing one is used until it expires. */
export function isCertificateDue(
  secrets: SecretsFolder,
  name: string,
  hosts: readonly string[],
  ca: CaName = 'ca',
): boolean {
  const pem = secrets.find(`${name}.crt`);
  if (pem === undefined) return true;
  const certificate = new X509Certificate(pem);
  const coversHost = (host: string) => (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host));
  const daysLeft = daysUntil(certificate.validToDate);
  if (!hosts.every(coversHost) || daysLeft < 0) return true;
  if (!secrets.has(`${ca}.key`)) return false;
  const cas = splitCertificates(secrets.find(`${ca}.crt`) ?? '').map((caPem) => new X509Certificate(caPem));
  const issuer = cas.find((candidate) => certificate.checkIssued(candidate));
  // Only a new CA could add time, and the masters must trust it first.
  if (issuer !== undefined && issuer.validToDate <= certificate.validToDate) return false;
  if (daysLeft < RENEW_DAYS) return true;
  const isOurs = certificate.subject?.startsWith(GENERATED_SUBJECT_PREFIX) === true;
  return isOurs && issuer !== undefined && issuer === cas[0] && isWritable(secrets.path(''));
}

function isWritable(dir: string): boolean {
  try {
    accessSync(dir, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

function signCertificate(
  secrets: SecretsFolder,
  name: string,
  extensions: readonly string[],
  extraArgs: readonly string[],
  commonName = name,
): string {
  secrets.get(`${name}.key`, () => {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    return String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
  });
  return issueCertificate(`${name}.crt`, commonName, extensions, [
    '-key',
    secrets.path(`${name}.key`),
    ...extraArgs,
  ]);
}

function issueCertificate(
  label: string,
  commonName: string,
  extensions: readonly string[],
  extraArgs: readonly string[],
): string {
  const subject = ['-subj', `/CN=${`Colonnade ${commonName}`.slice(0, 64)}`];
  const extensionArgs = ['subjectKeyIdentifier=hash', ...extensions].flatMap((extension) => [
    '-addext',
    extension,
  ]);
  try {
    return runProgramOrThrowSync(
      'openssl',
      ['req', '-x509', '-config', '/dev/null', ...subject, ...extensionArgs, ...extraArgs],
      { isQuiet: true },
    );
  } catch (error) {
    throw new ColonnadeError(
      'misconfigured',
      `${label} could not be issued; this needs OpenSSL 3: ${getErrorMessage(error)}`,
    );
  }
}
