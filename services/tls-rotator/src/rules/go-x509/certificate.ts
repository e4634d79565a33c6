// Go parses certificates more strictly than OpenSSL, and kube-apiserver exits if it cannot parse one of its CAs.
// test/go-x509.soak.test.ts compares the rules in this folder with Go's own.
import { assertParsable, constructedTag, DerReader, primitiveTag, TAG, Unparsable } from './der.ts';
import { checkExtensions } from './extensions.ts';
import { checkDistinguishedName } from './names.ts';
import { checkPublicKey, readAlgorithm } from './public-key.ts';

const UTC_TIME = 0x17;
const GENERALIZED_TIME = 0x18;
const TIME_PATTERN = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)?(?:Z|[+-](?!0000)(?:[01]\d|2[0-4])[0-5]\d)$/u;

/**
 * Explains why Go's `crypto/x509` cannot parse a certificate, in words such as "has a negative serial number".
 * @returns undefined if it can
 */
export function findGoParseProblem(der: Buffer): string | undefined {
  try {
    checkCertificate(new DerReader(der, 'structure'));
    return undefined;
  } catch (error) {
    if (error instanceof Unparsable) return error.message;
    throw error;
  }
}

function checkCertificate(input: DerReader): void {
  const certificate = input.read(TAG.sequence);
  input.expect(input.isEmpty);
  const tbsCertificate = certificate.read(TAG.sequence);
  const versionField = tbsCertificate.readOptional(constructedTag(0));
  const version = 1n + (versionField?.readInteger() ?? 0n);
  tbsCertificate.expect(versionField?.isEmpty ?? true);
  assertParsable(version >= 1n && version <= 3n, 'has an unknown version');
  assertParsable(tbsCertificate.readInteger() >= 0n, 'has a negative serial number');
  const algorithm = tbsCertificate.read(TAG.sequence, 'signature algorithm');
  assertParsable(
    algorithm.rest.equals(certificate.read(TAG.sequence).rest),
    'names two different signature algorithms',
  );
  readAlgorithm(algorithm);
  certificate.readBits();
  checkDistinguishedName(tbsCertificate, 'issuer');
  const validity = tbsCertificate.read(TAG.sequence, 'validity period');
  checkTime(validity);
  checkTime(validity);
  checkDistinguishedName(tbsCertificate, 'subject');
  checkPublicKey(tbsCertificate.read(TAG.sequence, 'public key'));
  if (version === 1n) return;
  for (const uniqueId of [primitiveTag(1), primitiveTag(2)]) tbsCertificate.readOptional(uniqueId);
  const extensions = version === 3n ? tbsCertificate.readOptional(constructedTag(3)) : undefined;
  if (extensions !== undefined) checkExtensions(extensions.read(TAG.sequence, 'extensions'));
}

function checkTime(validity: DerReader): void {
  const isShort = validity.isAt(UTC_TIME);
  const text = isShort ? `20${validity.read(UTC_TIME).text}` : validity.read(GENERALIZED_TIME).text;
  const [, year, month, day, hour, minute, second = isShort ? '00' : ''] = TIME_PATTERN.exec(text) ?? [];
  const time = `${year}-${month}-${day}T${hour}:${minute}:${second}.000Z`;
  // A day that the month lacks rolls over, so it comes back as another date.
  validity.expect(new Date(time).toJSON() === time);
}
