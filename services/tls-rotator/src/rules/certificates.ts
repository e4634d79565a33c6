import { createHash, createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import type { ExpiryAlertTimes } from '@colonnade/contracts';
import { computeExpiryStages } from './expiry.ts';
import { findGoParseProblem } from './go-x509/certificate.ts';
import {
  formatBundle,
  formatCertificates,
  normalizePem,
  PEM_BLOCK,
  parseReadableCertificates,
} from './pem.ts';

/** The contents of the source Secret. */
export type SourceMaterial = {
  /** The full certificate chain. */
  crt: string;
  key: string;
  /** The CA bundle to write to the nodes. */
  ca?: string | undefined;
  /** A CA bundle that is used only to check that the chain is complete. It is never written or rejected. */
  unusedCa?: string | undefined;
  /** The private key to write if `writeKey` is enabled. */
  extraKey?: string | undefined;
};

export type ValidatedSourceMaterial = {
  /** The full chain as written to targets, with nothing but the certificates, each ending in a newline. */
  crt: string;
  /** The key as written to targets. */
  key: string;
  /** The `writeKey` key as written to nodes. */
  extraKey: string | undefined;
  /** The earliest expiry among the certificates to be written, in epoch milliseconds. */
  notAfterMs: number;
  stages: ExpiryAlertTimes;
  /** The SHA-256 of the leaf, in hex. */
  leafFingerprint: string;
  /** The SHA-256 of `crt`. */
  chainFingerprint: string;
  /** The CA bundle as written to nodes: in its original order, without duplicates or expired certificates. */
  caBundle: string | undefined;
  /** Problems that should be fixed but do not block the rotation. */
  warnings: readonly SourceProblem[];
};

export type SourceVerdict =
  { ok: true; facts: ValidatedSourceMaterial } | { ok: false; faults: readonly SourceProblem[] };

/**
 * A problem with the source. `check` is a stable identifier. `reason` is human-readable and never quotes the Secret's
 * contents.
 */
export type SourceProblem = {
  check: SourceCheckName;
  reason: string;
  /** When the problem will resolve itself, in epoch milliseconds. */
  untilMs?: number;
};
export type SourceCheckName = 'pem' | 'key' | 'chain' | 'dates' | 'ca-bundle' | 'encoding';

const MAX_BYTES = 256 * 1024;
/** The limit per file. More than this suggests that someone pasted in a whole trust store. */
const MAX_CERTIFICATES = 64;
/** The DER bytes that mark an elliptic-curve key with explicit parameters instead of a named curve. */
const EXPLICIT_CURVE = Buffer.from('06072a8648ce3d020130', 'hex');
const EXPLICIT_CURVE_PROBLEM =
  'has explicit elliptic curve parameters, which Go programs cannot read: use a key with a named curve';

/**
 * Validates the source and normalizes it for writing. Each problem names the check that failed, and reveals nothing
 * about the key.
 * @param nowMs the current time in epoch milliseconds
 */
export function checkSource(material: SourceMaterial, nowMs: number): SourceVerdict {
  const chain = parseCertificates(material.crt, 'tls.crt');
  const bundle = material.ca === undefined ? undefined : parseCertificates(material.ca, 'the CA bundle');
  const problems: SourceProblem[] = [...chain.problems, ...(bundle?.problems ?? [])];
  const [leaf] = chain.certificates;
  const key = parseKey(material.key, 'tls.key');
  if (typeof key === 'string') problems.push({ check: 'key', reason: key });
  problems.push(...checkExtraKey(material.extraKey));
  const trusted = bundle?.certificates.filter((ca) => Date.parse(ca.validTo) > nowMs);
  if (leaf !== undefined) {
    if (typeof key !== 'string' && !leaf.checkPrivateKey(key)) {
      problems.push({ check: 'key', reason: 'tls.key does not match the first certificate in tls.crt' });
    }
    problems.push(...checkChain(chain.certificates, trusted));
    problems.push(...checkDates(chain.certificates, 'tls.crt', nowMs));
  }
  const dateProblems = bundle === undefined ? [] : checkDates(bundle.certificates, 'the CA bundle', nowMs);
  if (bundle !== undefined) problems.push(...checkBundle(bundle.certificates));
  // An API server parses the chain too, whenever it connects to the issuer. Without one, other clients may be content.
  const encodingProblems = checkEncoding(chain.certificates, 'tls.crt');
  if (bundle !== undefined)
    problems.push(...encodingProblems, ...checkEncoding(bundle.certificates, 'the CA bundle', trusted));
  if (trusted?.length === 0) problems.push(...dateProblems);
  if (problems.length > 0 || leaf === undefined) return { ok: false, faults: problems };
  const normalized = { crt: formatCertificates(chain.certificates), key: normalizePem(material.key) };
  const contextProblem = checkTlsContext(normalized);
  if (contextProblem !== undefined) return { ok: false, faults: [contextProblem] };
  const { extraKey, unusedCa } = material;
  const certificates = [...chain.certificates, ...(trusted ?? [])];
  return {
    ok: true,
    facts: {
      ...normalized,
      extraKey: extraKey === undefined ? undefined : normalizePem(extraKey),
      notAfterMs: Math.min(...certificates.map((certificate) => Date.parse(certificate.validTo))),
      stages: computeExpiryStages(certificates),
      chainFingerprint: sha256Hex(normalized.crt),
      leafFingerprint: createHash('sha256').update(leaf.raw).digest('hex'),
      caBundle: trusted === undefined ? undefined : formatBundle(trusted),
      warnings: [
        ...encodingProblems,
        ...dateProblems,
        ...(bundle === undefined ? checkChainComplete(chain.certificates, unusedCa) : []),
      ],
    },
  };
}

/** Checks that a TLS server can load the certificate and key. Key strength is left for the ingress to enforce. */
function checkTlsContext({ crt, key }: { crt: string; key: string }): SourceProblem | undefined {
  try {
    createSecureContext({ cert: crt, key, ciphers: 'DEFAULT@SECLEVEL=0' });
    return undefined;
  } catch (error) {
    const { code = 'unknown error' } = error as { code?: string };
    return { check: 'pem', reason: `a TLS server cannot read tls.crt and tls.key together (${code})` };
  }
}

export function sha256Hex(text: string | Uint8Array): string {
  return createHash('sha256').update(text).digest('hex');
}

/** Parses the certificates in a PEM file, ignoring any text between the blocks. */
function parseCertificates(
  text: string,
  fileLabel: string,
): { certificates: X509Certificate[]; problems: SourceProblem[] } {
  const fail = (reason: string) => ({ certificates: [], problems: [{ check: 'pem' as const, reason }] });
  if (text.length > MAX_BYTES) return fail(`${fileLabel} is larger than ${MAX_BYTES} bytes`);
  const blocks = [...text.matchAll(PEM_BLOCK)];
  if (blocks.length === 0) return fail(`${fileLabel} contains no PEM block`);
  // A truncated block does not match the pattern, so count the BEGIN lines to detect one.
  if ((text.match(/-----BEGIN /gu) ?? []).length !== blocks.length) return fail(`${fileLabel} is cut off`);
  if (blocks.length > MAX_CERTIFICATES)
    return fail(`${fileLabel} contains more than ${MAX_CERTIFICATES} certificates`);
  const certificates: X509Certificate[] = [];
  for (const [index, [block, label]] of blocks.entries()) {
    if (label !== 'CERTIFICATE') {
      const blockKind = label?.endsWith('PRIVATE KEY') ? 'a private key' : 'something else';
      return fail(`block ${index + 1} of ${fileLabel} is ${blockKind}, not a certificate`);
    }
    try {
      certificates.push(new X509Certificate(block));
    } catch {
      return fail(`block ${index + 1} of ${fileLabel} is not a readable certificate`);
    }
    if (certificates.at(-1)?.raw.includes(EXPLICIT_CURVE))
      return fail(`certificate ${index + 1} of ${fileLabel} ${EXPLICIT_CURVE_PROBLEM}`);
  }
  return { certificates, problems: [] };
}

function parseKey(text: string, fileLabel: string): KeyObject | string {
  if (text.length > MAX_BYTES) return `${fileLabel} is larger than ${MAX_BYTES} bytes`;
  if ((text.match(/-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----/gu) ?? []).length !== 1)
    return `${fileLabel} must contain exactly one private key in PEM format`;
  if (/ENCRYPTED/u.test(text)) return `${fileLabel} is encrypted; store it without a passphrase`;
  try {
    const key = createPrivateKey(normalizePem(text));
    const isExplicit = key.export({ type: 'pkcs8', format: 'der' }).includes(EXPLICIT_CURVE);
    return isExplicit ? `${fileLabel} ${EXPLICIT_CURVE_PROBLEM}` : key;
  } catch {
    return `${fileLabel} is not a readable private key`;
  }
}

/** Checks that the text contains a key and nothing else, because it becomes a root-owned file on every node. */
function checkExtraKey(text: string | undefined): SourceProblem[] {
  if (text === undefined) return [];
  const fileLabel = 'the key of writeKey';
  const key = parseKey(text, fileLabel);
  if (typeof key === 'string') return [{ check: 'key', reason: key }];
  if (text.replaceAll(PEM_BLOCK, '').trim() === '') return [];
  return [{ check: 'key', reason: `${fileLabel} contains data other than the key` }];
}

/**
 * Checks that the leaf comes first, that each certificate is signed by the next, and that the last is signed by a CA in
 * the bundle, if there is one.
 */
function checkChain(
  chain: readonly X509Certificate[],
  bundle: readonly X509Certificate[] | undefined,
): SourceProblem[] {
  const toProblems = (reason: string): SourceProblem[] => [{ check: 'chain', reason }];
  for (const [index, certificate] of chain.entries()) {
    if (index > 0 && !certificate.ca)
      return toProblems(
        `certificate ${index + 1} of tls.crt is not a CA: the leaf comes first, then its issuers`,
      );
    const issuer = chain[index + 1];
    if (issuer !== undefined && !isIssuedBy(certificate, issuer))
      return toProblems(`certificate ${index + 1} of tls.crt is not issued by the one after it`);
  }
  const last = chain.at(-1) as X509Certificate;
  if (chain.length === 1 && last.ca && !isSelfSigned(last))
    return toProblems('tls.crt begins with a CA certificate: the leaf is missing');
  if (bundle === undefined || bundle.length === 0) return [];
  if (bundle.some((ca) => ca.fingerprint256 === last.fingerprint256 || isIssuedBy(last, ca))) return [];
  return toProblems(
    'the last certificate in tls.crt was not issued by any CA in the bundle: is an intermediate missing?',
  );
}

/**
 * Warns about an incomplete chain, which is rejected by clients that don't fetch intermediates, such as Go programs.
 */
function checkChainComplete(
  chain: readonly X509Certificate[],
  unusedCa: string | undefined,
): SourceProblem[] {
  const last = chain.at(-1) as X509Certificate;
  const issuers = parseReadableCertificates(unusedCa ?? '').filter(({ ca }) => ca);
  const isComplete =
    isSelfSigned(last) ||
    (issuers.length === 0
      ? chain.length > 1
      : issuers.some((ca) => ca.fingerprint256 === last.fingerprint256 || isIssuedBy(last, ca)));
  if (isComplete) return [];
  const reason =
    'tls.crt may be missing an intermediate: append it, or put the CA that issued the last certificate into ca.crt';
  return [{ check: 'chain', reason }];
}

function checkDates(
  certificates: readonly X509Certificate[],
  fileLabel: string,
  nowMs: number,
): SourceProblem[] {
  return certificates.flatMap((certificate, index): SourceProblem[] => {
    const label = `certificate ${index + 1} of ${fileLabel}`;
    if (Date.parse(certificate.validTo) <= nowMs)
      return [{ check: 'dates', reason: `${label} expired at ${certificate.validTo}` }];
    if (Date.parse(certificate.validFrom) > nowMs)
      return [
        {
          check: 'dates',
          reason: `${label} is not valid before ${certificate.validFrom}`,
          untilMs: Date.parse(certificate.validFrom),
        },
      ];
    return [];
  });
}

/** @param written the certificates that will be written, because the others can do no harm */
function checkEncoding(
  certificates: readonly X509Certificate[],
  fileLabel: string,
  written = certificates,
): SourceProblem[] {
  return certificates.flatMap((certificate, index): SourceProblem[] => {
    const problem = written.includes(certificate) ? findGoParseProblem(certificate.raw) : undefined;
    if (problem === undefined) return [];
    const reason = `certificate ${index + 1} of ${fileLabel} ${problem}, so Kubernetes and other Go programs cannot parse it: have it reissued`;
    return [{ check: 'encoding', reason }];
  });
}

function checkBundle(bundle: readonly X509Certificate[]): SourceProblem[] {
  const nonCaIndex = bundle.findIndex((certificate) => !certificate.ca);
  if (nonCaIndex < 0) return [];
  return [{ check: 'ca-bundle', reason: `certificate ${nonCaIndex + 1} of the CA bundle is not a CA` }];
}

/** Whether a PEM bundle holds one of a PEM chain's certificates, or the issuer of one. */
export function isTrustedBy(crt: string, bundle: string): boolean {
  const cas = parseReadableCertificates(bundle);
  return parseReadableCertificates(crt).some((certificate) =>
    cas.some((ca) => ca.fingerprint256 === certificate.fingerprint256 || isIssuedBy(certificate, ca)),
  );
}

function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  try {
    return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
  } catch {
    return false;
  }
}

function isSelfSigned(certificate: X509Certificate): boolean {
  return isIssuedBy(certificate, certificate);
}
