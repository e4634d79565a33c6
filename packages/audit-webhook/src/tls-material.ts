import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { createSecureContext } from 'node:tls';
import { ColonnadeError } from '@colonnade/contracts';

export type TlsMaterial = {
  /** The valid CA certificates, in PEM. If absent, Node.js uses its default CAs. */
  ca?: readonly string[];
  cert?: Buffer;
  key?: Buffer;
  servername?: string;
  rejectUnauthorized: boolean;
};

type OptionalStrings<Name extends string> = { [name in Name]?: string | undefined };
type Cluster = OptionalStrings<'certificate-authority' | 'certificate-authority-data' | 'tls-server-name'> & {
  'insecure-skip-tls-verify'?: boolean | undefined;
};
type User = OptionalStrings<
  'client-certificate' | 'client-certificate-data' | 'client-key' | 'client-key-data'
>;

const CERTIFICATE = /^-----BEGIN CERTIFICATE-----\s*$[^-]*^-----END CERTIFICATE-----\s*$/gmu;

/**
 * Reads and checks the TLS fields of a kubeconfig file as client-go does.
 * @param isUsed false for `http://`, in which case the fields must be consistent but their contents are not checked
 * @throws ColonnadeError `misconfigured`, which names the field
 */
export function readTlsMaterial(
  file: string,
  { cluster, user, isUsed }: { cluster: Cluster; user: User; isUsed: boolean },
): TlsMaterial | undefined {
  const configError = (text: string) => new ColonnadeError('misconfigured', `${file}: ${text}`);
  const load = (name: string, data: string | undefined, filePath: string | undefined): Buffer | undefined => {
    if (data && filePath) throw configError(`${name} and ${name}-data are mutually exclusive`);
    if (data) return decodeBase64(data) ?? fail(configError(`${name}-data is not base64`));
    if (!filePath) return undefined;
    try {
      return readFileSync(path.resolve(path.dirname(file), filePath));
    } catch {
      throw configError(`${name} refers to ${filePath}, which cannot be read`);
    }
  };
  if (hasCredential(user, 'client-certificate') !== hasCredential(user, 'client-key'))
    throw configError('a client certificate and its key must be set together');
  const ca = load(
    'certificate-authority',
    cluster['certificate-authority-data'],
    cluster['certificate-authority'],
  );
  const cert = load('client-certificate', user['client-certificate-data'], user['client-certificate']);
  const key = load('client-key', user['client-key-data'], user['client-key']);
  if (!isUsed) return undefined;
  const isInsecure = cluster['insecure-skip-tls-verify'] === true;
  if (isInsecure && ca !== undefined)
    throw configError('insecure-skip-tls-verify and certificate-authority are mutually exclusive');
  const authorities = ca === undefined ? undefined : listValidCertificates(ca);
  if (authorities?.length === 0)
    throw configError('certificate-authority contains no valid PEM certificate; is it encoded twice?');
  const pair = cert === undefined || key === undefined ? {} : { cert, key };
  try {
    createSecureContext(pair);
  } catch {
    throw configError('client-certificate and client-key must be a PEM certificate and its matching key');
  }
  const servername = cluster['tls-server-name'];
  return {
    ...(authorities === undefined ? {} : { ca: authorities }),
    ...pair,
    ...(servername ? { servername } : {}),
    rejectUnauthorized: !isInsecure,
  };
}

function hasCredential(user: User, name: 'client-certificate' | 'client-key'): boolean {
  return Boolean(user[name] || user[`${name}-data`]);
}

function fail(error: ColonnadeError): never {
  throw error;
}

/** Decodes base64 strictly, allowing only line breaks. Node.js on its own would silently skip invalid characters. */
function decodeBase64(data: string): Buffer | undefined {
  const text = data.replaceAll(/[\r\n]/gu, '');
  return text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/u.test(text)
    ? Buffer.from(text, 'base64')
    : undefined;
}

/** Returns the certificates that can be parsed and skips the rest, as client-go does. */
function listValidCertificates(pem: Buffer): string[] {
  return (pem.toString('latin1').match(CERTIFICATE) ?? []).filter((block) => {
    try {
      return new X509Certificate(block).raw.length > 0;
    } catch {
      return false;
    }
  });
}
