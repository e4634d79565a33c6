import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';

/** The parts of a server certificate that clients check. */
export type LeafCertificate = {
  /** The SHA-256 in hex. */
  fingerprint: string;
  /** The certificate's lowercase DNS names and its IP addresses. Clients ignore the common name. */
  hosts: readonly string[];
  isSelfSigned: boolean;
  /** The expiry time in epoch milliseconds. */
  notAfterMs: number;
};

const MAX_HOST_LIST_CHARS = 300;

/** Parses a DER certificate, or the first certificate in a PEM string. Returns undefined if there is none. */
export function parseLeafCertificate(certificate: string | Uint8Array): LeafCertificate | undefined {
  try {
    const leaf = new X509Certificate(certificate);
    const names = (leaf.subjectAltName ?? '').split(', ');
    return {
      fingerprint: leaf.fingerprint256.replaceAll(':', '').toLowerCase(),
      hosts: names.flatMap((name) => /^(?:DNS|IP Address):(.+)$/u.exec(name)?.[1] ?? []).map(normalizeHost),
      isSelfSigned: leaf.subject === leaf.issuer && leaf.verify(leaf.publicKey),
      notAfterMs: Date.parse(leaf.validTo),
    };
  } catch {
    return undefined;
  }
}

/** Whether user input matches a fingerprint. It also accepts the output of `openssl x509 -fingerprint -sha256`. */
export function matchesFingerprint(text: string, fingerprint: string): boolean {
  const normalized = text.toLowerCase().replaceAll(/[\s:]/gu, '');
  return normalized.replace(/^sha256fingerprint=/u, '') === fingerprint;
}

function normalizeHost(host: string): string {
  return isIP(host) === 6 ? new URL(`tcp://[${host}]`).hostname.slice(1, -1) : host.toLowerCase();
}

/**
 * Whether the certificate covers the host. A wildcard matches exactly one label, and a wildcard host is covered only by
 * the same wildcard.
 */
export function coversHost({ hosts }: Pick<LeafCertificate, 'hosts'>, host: string): boolean {
  const name = normalizeHost(host);
  return hosts.includes(name) || (isIP(name) === 0 && hosts.includes(name.replace(/^[^.]+\./u, '*.')));
}

/**
 * Explains why clients that accept the current certificates might reject the next one, or returns undefined if there is
 * no such risk.
 */
export function findReplacementRisk(
  currentLeaves: readonly LeafCertificate[],
  next: LeafCertificate,
): string | undefined {
  const droppedHosts = [...new Set(currentLeaves.flatMap(({ hosts }) => hosts))].filter(
    (host) => !coversHost(next, host),
  );
  const list = droppedHosts.sort().join(', ');
  const clippedList = list.length > MAX_HOST_LIST_CHARS ? `${list.slice(0, MAX_HOST_LIST_CHARS)}…` : list;
  const risks = [
    droppedHosts.length > 0 &&
      `the new certificate does not name ${clippedList}, which the current one covers`,
    next.isSelfSigned &&
      currentLeaves.some(({ isSelfSigned }) => !isSelfSigned) &&
      'the new certificate is self-signed, but the current one was issued by a CA',
  ];
  return risks.filter(Boolean).join('; ') || undefined;
}
