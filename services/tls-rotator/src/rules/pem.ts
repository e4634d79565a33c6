import { X509Certificate } from 'node:crypto';

export const PEM_BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----[\s\S]*?-----END \1-----/gu;

/** Formats certificates as PEM in the given order, without duplicates. */
export function formatBundle(certificates: readonly X509Certificate[]): string {
  return formatCertificates([
    ...new Map(certificates.map((certificate) => [certificate.fingerprint256, certificate])).values(),
  ]);
}

export function formatCertificates(certificates: readonly X509Certificate[]): string {
  return certificates.map((certificate) => `${certificate.toString().trim()}\n`).join('');
}

/** Extracts the PEM blocks and rewraps them at 64 characters, as RFC 7468 specifies. */
export function normalizePem(text: string): string {
  const blocks = [...text.matchAll(PEM_BLOCK)].map(([block, label]) => {
    const formatMarker = (word: string) => `-----${word} ${label}-----`;
    const body = block
      .slice(formatMarker('BEGIN').length, -formatMarker('END').length)
      .replaceAll(/\s/gu, '');
    return [formatMarker('BEGIN'), ...(body.match(/.{1,64}/gu) ?? []), formatMarker('END'), ''].join('\n');
  });
  return blocks.join('');
}

/** Returns the certificates that OpenSSL can read, and skips everything else. */
export function parseReadableCertificates(text: string): X509Certificate[] {
  return [...text.matchAll(PEM_BLOCK)].flatMap(([block]) => {
    try {
      return [new X509Certificate(block)];
    } catch {
      return [];
    }
  });
}
