import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';

/** What clients check of a server's certificate. */
export type Leaf = {
  /** SHA-256, hexadecimal. */
  fingerprint: string;
  /** Its DNS names in lower case, and its IP addresses. Clients ignore the common name. */
  hosts: readonly string[];
  isSelfSigned: boolean;
  /** Milliseconds since 1970. */
  notAfterMs: number;
};

const SHOWN_CHARS = 300;

/** The first certificate of a PEM text, or one in DER. Undefined if there is none. */
export function readLeaf(certificate: string | Uint8Array): Leaf | undefined {
  try {
    const leaf = new X509Certificate(certificate);
    const names = (leaf.subjectAltName ?? '').split(', ');
    return {
      fingerprint: leaf.fingerprint256.replaceAll(':', '').toLowerCase(),
      hosts: names.flatMap((name) => /^(?:DNS|IP Address):(.+)$/u.exec(name)?.[1] ?? []).map(normalize),
      isSelfSigned: leaf.subject === leaf.issuer && leaf.verify(leaf.publicKey),
      notAfterMs: Date.parse(leaf.validTo),
    };
  } catch {
    return undefined;
  }
}

/** Whether a person's text is this fingerprint, also as `openssl x509 -fingerprint -sha256` prints it. */
export function isFingerprintOf(text: string, fingerprint: string): boolean {
  const plain = text.toLowerCase().replaceAll(/[\s:]/gu, '');
  return plain.replace(/^sha256fingerprint=/u, '') === fingerprint;
}

function normalize(host: string): string {
  return isIP(host) === 6 ? new URL(`tcp://[${host}]`).hostname.slice(1, -1) : host.toLowerCase();
}

/** A wildcard stands for exactly one label. A wildcard host needs that same wildcard. */
export function namesHost({ hosts }: Pick<Leaf, 'hosts'>, host: string): boolean {
  const name = normalize(host);
  return hosts.includes(name) || (isIP(name) === 0 && hosts.includes(name.replace(/^[^.]+\./u, '*.')));
}

/** Why clients that accept the present certificates may refuse the next one. Undefined if nothing speaks against it. */
export function findLoss(present: readonly Leaf[], next: Leaf): string | undefined {
  const dropped = [...new Set(present.flatMap(({ hosts }) => hosts))].filter(
    (host) => !namesHost(next, host),
  );
  const list = dropped.sort().join(', ');
  const shown = list.length > SHOWN_CHARS ? `${list.slice(0, SHOWN_CHARS)}…` : list;
  const losses = [
    dropped.length > 0 && `the new certificate does not name ${shown}, which the present one names`,
    next.isSelfSigned &&
      present.some(({ isSelfSigned }) => !isSelfSigned) &&
      'the new certificate is self-signed, and a CA issued the present one',
  ];
  return losses.filter(Boolean).join('; ') || undefined;
}
