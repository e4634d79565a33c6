// Go parses certificates more strictly than OpenSSL, and kube-apiserver exits if it cannot parse one of its CAs.
// test/go-x509.soak.test.ts compares the rules in this folder with Go's own.
import { Der, field, group, refuseUnless, TAG, Unparsable } from './der.ts';
import { checkExtensions } from './extensions.ts';
import { checkName } from './names.ts';
import { checkPublicKey, readAlgorithm } from './public-key.ts';

const [UTC_TIME, GENERALIZED_TIME] = [0x17, 0x18];
const TIME = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)?(?:Z|[+-](?!0000)(?:[01]\d|2[0-4])[0-5]\d)$/u;

/**
 * Explains why Go's `crypto/x509` cannot parse a certificate, in words such as "has a negative serial number".
 * @returns undefined if it can
 */
export function whyGoRefuses(der: Buffer): string | undefined {
  try {
    checkCertificate(new Der(der, 'structure'));
    return undefined;
  } catch (thrown) {
    if (thrown instanceof Unparsable) return thrown.message;
    throw thrown;
  }
}

function checkCertificate(whole: Der): void {
  const certificate = whole.read(TAG.sequence);
  whole.expect(whole.isEmpty);
  const signed = certificate.read(TAG.sequence);
  const numbered = signed.optional(group(0));
  const version = 1n + (numbered?.integer() ?? 0n);
  signed.expect(numbered?.isEmpty ?? true);
  refuseUnless(version >= 1n && version <= 3n, 'has an unknown version');
  refuseUnless(signed.integer() >= 0n, 'has a negative serial number');
  const algorithm = signed.read(TAG.sequence, 'signature algorithm');
  refuseUnless(
    algorithm.rest.equals(certificate.read(TAG.sequence).rest),
    'names two different signature algorithms',
  );
  readAlgorithm(algorithm);
  certificate.bits();
  checkName(signed, 'issuer');
  const validity = signed.read(TAG.sequence, 'validity period');
  checkTime(validity);
  checkTime(validity);
  checkName(signed, 'subject');
  checkPublicKey(signed.read(TAG.sequence, 'public key'));
  if (version === 1n) return;
  for (const uniqueId of [field(1), field(2)]) signed.optional(uniqueId);
  const extensions = version === 3n ? signed.optional(group(3)) : undefined;
  if (extensions !== undefined) checkExtensions(extensions.read(TAG.sequence, 'extensions'));
}

function checkTime(validity: Der): void {
  const isShort = validity.isAt(UTC_TIME);
  const text = isShort ? `20${validity.read(UTC_TIME).text}` : validity.read(GENERALIZED_TIME).text;
  const [, year, month, day, hour, minute, second = isShort ? '00' : ''] = TIME.exec(text) ?? [];
  const time = `${year}-${month}-${day}T${hour}:${minute}:${second}.000Z`;
  // A day that the month lacks rolls over, so it comes back as another date.
  validity.expect(new Date(time).toJSON() === time);
}
