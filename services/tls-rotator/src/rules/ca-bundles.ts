import type { X509Certificate } from 'node:crypto';
import { findGoParseProblem } from './go-x509/certificate.ts';
import { formatBundle, parseReadableCertificates } from './pem.ts';

/** Kubernetes skips a block that has another label or has headers, or whose markers are not on lines of their own. */
const PLAIN_BLOCK =
  /(?<![^\n])-----BEGIN CERTIFICATE-----[ \t]*\r?\n([A-Za-z\d+/= \t\r\n]*)\n-----END CERTIFICATE-----(?=[ \t]*\r?(?:\n|$))/gu;

/**
 * Combines the new certificates with those currently on a node, new ones first. Blocks that an API server skips are
 * dropped, because rewriting one could stop it from starting.
 */
export function joinBundles(newBundle: string, currentBundle: string): string {
  return formatBundle([newBundle, currentBundle].flatMap((text) => parsePlainCertificates(text)));
}

/** Whether an API server that reads `currentBundle` trusts every certificate in `requiredBundle`. */
export function hasAllCertificates(currentBundle: string, requiredBundle: string): boolean {
  const fingerprints = new Set(
    parsePlainCertificates(currentBundle).map((certificate) => certificate.fingerprint256),
  );
  return parseReadableCertificates(requiredBundle).every((certificate) =>
    fingerprints.has(certificate.fingerprint256),
  );
}

/** Removes the blocks that Go cannot parse. A single one makes an API server refuse the whole file. */
export function removeUnparsableCertificates(text: string): string {
  return text.replaceAll(PLAIN_BLOCK, (block, body: string) =>
    findGoParseProblem(Buffer.from(body, 'base64')) === undefined ? block : '',
  );
}

function parsePlainCertificates(text: string): X509Certificate[] {
  return (text.match(PLAIN_BLOCK) ?? []).flatMap((block) => parseReadableCertificates(block));
}
