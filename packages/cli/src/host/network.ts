import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { NetworkOptions } from '@colonnade/api-client';
import { readProxyEnv } from '@colonnade/service-kit/proxy-env';
import { usageError } from '../errors.ts';

let hasWarned = false;

/**
 * Returns the proxies in the environment, and the CAs to trust besides the default ones.
 * @throws ColonnadeError `misconfigured` if a CA file is unusable
 */
export function readNetworkOptions(
  env: NodeJS.ProcessEnv,
  ...caFiles: (string | undefined)[]
): NetworkOptions {
  return {
    ca: caFiles.filter((file) => file !== undefined).map(readCaFile),
    proxyEnv: readValidProxyEnv(env),
  };
}

function readCaFile(file: string): string {
  try {
    const pem = readFileSync(file, 'utf8');
    // TLS would silently skip a damaged certificate.
    for (const block of pem.split(/(?=-----BEGIN CERTIFICATE-----)/u))
      if (block.startsWith('-----BEGIN CERTIFICATE')) new X509Certificate(block);
    return pem;
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw usageError(`the CA file ${file} cannot be used: ${reason}`);
  }
}

function readValidProxyEnv(env: NodeJS.ProcessEnv): NetworkOptions['proxyEnv'] {
  const proxyEnv = readProxyEnv(env);
  const isValid = (url = '') => url === '' || /^(?:https?|socks5?):$/u.test(URL.parse(url)?.protocol ?? '');
  if (isValid(proxyEnv?.HTTPS_PROXY) && isValid(proxyEnv?.HTTP_PROXY)) return proxyEnv;
  // Leave the address out of the message, because it may contain a password.
  if (!hasWarned)
    process.stderr.write(
      'colonnade: HTTPS_PROXY or HTTP_PROXY is not the address of an HTTP proxy, and is ignored\n',
    );
  hasWarned = true;
  return undefined;
}
