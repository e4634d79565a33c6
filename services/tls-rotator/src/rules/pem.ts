import { X509Certificate } from 'node:crypto';

export const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----[\s\S]*?-----END \1-----/gu;

/** Formats certificates as PEM in the given order, without duplicates. */
export function writeBundle(certificates: readonly X509Certificate[]): string {
  return writeCertificates([...new Map(certificates.map((c) => [c.fingerprint256, c])).values()]);
}

export function writeCertificates(certificates: readonly X509Certificate[]): string {
  return certificates.map((certificate) => `${certificate.toString().trim()}\n`).join('');
}

/** Extracts the PEM blocks and rewraps them at 64 characters, as RFC 7468 specifies. */
export function writeBlocks(text: string): string {
  const blocks = [...text.matchAll(BLOCK)].map(([block, label]) => {
    const edge = (word: string) => `-----${word} ${label}-----`;
    const body = block.slice(edge('BEGIN').length, -edge('END').length).replaceAll(/\s/gu, '');
    return [edge('BEGIN'), ...(body.match(/.{1,64}/gu) ?? []), edge('END'), ''].join('\n');
  });
  return blocks.join('');
}

/** Returns the certificates that OpenSSL can read, and skips everything else. */
export function lenientCertificates(text: string): X509Certificate[] {
  return [...text.matchAll(BLOCK)].flatMap(([block]) => {
    try {
      return [new X509Certificate(block)];
    } catch {
      return [];
    }
  });
}
