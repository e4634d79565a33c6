import { ECDH } from 'node:crypto';
import { assertParsable, DerReader, TAG } from './der.ts';

/** The curves that Go supports, by OID. */
const CURVES: Readonly<Record<string, string>> = {
  '1.3.132.0.33': 'secp224r1',
  '1.2.840.10045.3.1.7': 'prime256v1',
  '1.3.132.0.34': 'secp384r1',
  '1.3.132.0.35': 'secp521r1',
};
const UNCOMPRESSED = 4;

/** The algorithms whose keys Go looks into, by OID. */
const RULES: Readonly<Record<string, (key: DerReader, parameters: DerReader) => void>> = {
  '1.2.840.113549.1.1.1'(key, parameters) {
    assertParsable(
      parameters.readOptional(TAG.null)?.isEmpty === true,
      'has an RSA key without NULL parameters',
    );
    const numbers = key.read(TAG.sequence);
    key.expect(numbers.readInteger() > 0n && numbers.readInt64() > 0n);
  },
  '1.2.840.10045.2.1'(key, parameters) {
    const curve = parameters.isAt(TAG.oid) ? CURVES[parameters.readOid()] : undefined;
    assertParsable(curve !== undefined, 'uses an elliptic curve other than P-224, P-256, P-384 or P-521');
    assertParsable(key.rest[0] === UNCOMPRESSED, 'has a compressed elliptic curve key');
    key.expect(isOnCurve(key.rest, curve));
  },
  '1.3.101.112': (key, parameters) => key.expect(parameters.isEmpty && key.rest.length === 32),
  '1.2.840.10040.4.1'(key, parameters) {
    const numbers = parameters.read(TAG.sequence);
    key.expect([key, numbers, numbers, numbers].every((reader) => reader.readInteger() > 0n));
  },
};

/** Reads an algorithm identifier, whose parameters are one element or none. */
export function readAlgorithm(identifier: DerReader): { id: string; parameters: DerReader } {
  const id = identifier.readOid();
  const parameters = new DerReader(identifier.rest, 'algorithm parameters');
  if (!identifier.isEmpty) identifier.readAny();
  return { id, parameters };
}

export function checkPublicKey(info: DerReader): void {
  const { id, parameters } = readAlgorithm(info.read(TAG.sequence));
  const { bytes, unused } = info.readBits();
  info.expect(unused === 0 || !(id in RULES));
  RULES[id]?.(new DerReader(bytes, 'public key'), parameters);
}

function isOnCurve(point: Buffer, curve: string): boolean {
  try {
    ECDH.convertKey(point, curve);
    return true;
  } catch {
    return false;
  }
}
