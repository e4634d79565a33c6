import type { X509Certificate } from 'node:crypto';
import { whyGoRefuses } from './go-x509/certificate.ts';
import { lenientCertificates, writeBundle } from './pem.ts';

/** Kubernetes skips a block that has another label or has headers, or whose markers are not on lines of their own. */
const PLAIN_BLOCK =
  /(?<![^\n])-----BEGIN CERTIFICATE-----[ \t]*\r?\n[A-Za-z\d+/= \t\r\n]*\n-----END CERTIFICATE-----(?=[ \t]*\r?(?:\n|$))/gu;

/**
 * Combines the new certificates with those currently on a node, new ones first. Blocks that an API server cannot use
 * are dropped, because rewriting one that it skips today could stop it from starting.
 */
export function joinBundles(newBundle: string, present: string): string {
  return writeBundle([newBundle, present].flatMap((text) => usableCertificates(text)));
}

/** Whether an API server that reads `present` trusts every certificate in `wanted`. */
export function bundleHolds(present: string, wanted: string): boolean {
  const there = new Set(usableCertificates(present).map((c) => c.fingerprint256));
  return lenientCertificates(wanted).every((c) => there.has(c.fingerprint256));
}

function usableCertificates(text: string): X509Certificate[] {
  return (text.match(PLAIN_BLOCK) ?? [])
    .flatMap((block) => lenientCertificates(block))
    .filter(({ raw }) => whyGoRefuses(raw) === undefined);
}
