import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { ColonnadeError } from '@colonnade/contracts';
import type { FlowHealthRegistry } from './flow.ts';
import { startJobs } from './jobs/table.ts';

/** A file, which is undefined if its setting is unset, and a function that throws if the service could not use it. */
type WatchedFile = readonly [file: string | undefined, check: (file: string) => unknown];

const CHECK_INTERVAL_MS = 10_000;

/** The last valid contents of each CA file. Parsing a system's bundle blocks the process for 100 ms. */
const validAuthorities = new Map<string, string>();

/**
 * Tells `colonnade health` about reloadable files that have become unusable. A service carries on with what it last
 * loaded, so nothing else may fail until it restarts.
 */
export function monitorFileValidity(
  flows: FlowHealthRegistry | undefined,
  files: readonly WatchedFile[],
): AsyncDisposable {
  const jobs = files.flatMap(([file, check]) => {
    if (flows === undefined || file === undefined) return [];
    const run = () => void check(file);
    return [
      [file, { everyMs: CHECK_INTERVAL_MS, waitsFirst: true, run, flow: flows.flow('file', file) }] as const,
    ];
  });
  return startJobs(Object.fromEntries(jobs));
}

/** @throws ColonnadeError `misconfigured` */
export function checkCaFile(file: string): void {
  try {
    const pem = readFileSync(file, 'latin1');
    if (pem !== validAuthorities.get(file)) assertValidCaBundle(pem);
    validAuthorities.set(file, pem);
  } catch (cause) {
    throw new ColonnadeError('misconfigured', `${file} is not a readable file of CA certificates`, { cause });
  }
}

/** @throws ColonnadeError `misconfigured` */
export function checkKeyPair(certFile: string, keyFile = certFile): void {
  try {
    createSecureContext({ cert: [readFileSync(certFile)], key: [readFileSync(keyFile)] });
  } catch (cause) {
    const message =
      certFile === keyFile
        ? `${certFile} must be a readable PEM file with both a certificate and its key`
        : `the certificate in ${certFile} and the key in ${keyFile} are unreadable, or do not match`;
    throw new ColonnadeError('misconfigured', message, { cause });
  }
}

/**
 * Node.js silently treats an invalid CA file as an empty list, and then trusts no server.
 * @throws Error
 */
export function assertValidCaBundle(pem: string): void {
  const beginMarkers = pem.match(/-----BEGIN [A-Z0-9 ]*CERTIFICATE-----/gu) ?? [];
  const blocks =
    pem.match(/-----BEGIN [A-Z0-9 ]*CERTIFICATE-----.*?-----END [A-Z0-9 ]*CERTIFICATE-----/gsu) ?? [];
  if (blocks.length === 0 || blocks.length < beginMarkers.length)
    throw new Error('the certificate is missing or incomplete');
  for (const block of blocks) new X509Certificate(block);
}
