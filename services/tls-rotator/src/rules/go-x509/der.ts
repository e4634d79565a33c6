/** The ASN.1 tags that certificates use. */
export const TAG = {
  boolean: 0x01,
  integer: 0x02,
  bits: 0x03,
  octets: 0x04,
  null: 0x05,
  oid: 0x06,
  sequence: 0x30,
  set: 0x31,
} as const;

/** The tag of a numbered field that holds a plain value. */
export const primitiveTag = (number: number): number => 0x80 + number;
/** The tag of a numbered field that holds other elements. */
export const constructedTag = (number: number): number => 0xa0 + number;

/** The message completes a sentence about the certificate, and never quotes its contents. */
export class Unparsable extends Error {}

export function assertParsable(isValid: boolean, problem: string): asserts isValid {
  if (!isValid) throw new Unparsable(problem);
}

/** Reads elements in strict DER. OpenSSL also accepts the looser BER, but Go does not. */
export class DerReader {
  /** The bytes that have not been read yet. */
  rest: Buffer;
  readonly #part: string;

  /** @param part names these bytes in errors */
  constructor(bytes: Buffer, part: string) {
    this.rest = bytes;
    this.#part = part;
  }

  get isEmpty(): boolean {
    return this.rest.length === 0;
  }

  /** The unread bytes, with one character for each. */
  get text(): string {
    return this.rest.toString('latin1');
  }

  expect(isValid: boolean): void {
    assertParsable(isValid, `has an encoding error in its ${this.#part}`);
  }

  isAt(tag: number): boolean {
    return this.rest[0] === tag;
  }

  readAny(part = this.#part): { tag: number; body: DerReader } {
    const { rest } = this;
    const [tag = 0, lengthByte = 0] = rest;
    const lengthSize = lengthByte < 0x80 ? 0 : lengthByte - 0x80;
    const start = 2 + lengthSize;
    this.expect(tag % 32 !== 31 && lengthByte !== 0x80 && lengthSize <= 4 && rest.length >= start);
    const length = lengthSize === 0 ? lengthByte : rest.readUIntBE(2, lengthSize);
    const isShortest = lengthSize === 0 || (length >= 0x80 && rest[2] !== 0);
    this.expect(isShortest && rest.length >= start + length);
    this.rest = rest.subarray(start + length);
    return { tag, body: new DerReader(rest.subarray(start, start + length), part) };
  }

  read(tag: number, part = this.#part): DerReader {
    this.expect(this.isAt(tag));
    return this.readAny(part).body;
  }

  readOptional(tag: number): DerReader | undefined {
    return this.isAt(tag) ? this.read(tag) : undefined;
  }

  /** Reads all remaining elements, which must have this tag. */
  readList(tag: number): DerReader[] {
    const items: DerReader[] = [];
    while (!this.isEmpty) items.push(this.read(tag));
    return items;
  }

  readInteger(tag: number = TAG.integer): bigint {
    const { rest } = this.read(tag);
    this.expect(rest.length > 0);
    const value = BigInt.asIntN(8 * rest.length, BigInt(`0x${rest.toString('hex')}`));
    this.expect(rest.length === 1 || BigInt.asIntN(8 * (rest.length - 1), value) !== value);
    return value;
  }

  readInt64(tag: number = TAG.integer): bigint {
    const value = this.readInteger(tag);
    this.expect(BigInt.asIntN(64, value) === value);
    return value;
  }

  /** Reads a boolean that is false if omitted. */
  readFlag(): boolean {
    const value = this.readOptional(TAG.boolean)?.rest.toString('hex') ?? '00';
    this.expect(value === '00' || value === 'ff');
    return value === 'ff';
  }

  /** @returns the bytes, and the number of bits at their end that are only padding */
  readBits(): { bytes: Buffer; unused: number } {
    const { rest } = this.read(TAG.bits);
    const [unused = 8] = rest;
    const bytes = rest.subarray(1);
    this.expect(unused < 8 && (bytes.at(-1) ?? 1) % 2 ** unused === 0);
    return { bytes, unused };
  }

  /** Reads an object identifier in dotted form. Go limits its numbers to 31 bits, except in policies. */
  readOid({ isLimited } = { isLimited: true }): string {
    const numbers: bigint[] = [];
    let partial = 0n;
    for (const byte of this.read(TAG.oid).rest) {
      this.expect(partial > 0n || byte !== 0x80);
      partial = partial * 128n + BigInt(byte % 128);
      if (byte >= 0x80) continue;
      assertParsable(
        !isLimited || partial < 2n ** 31n,
        `has an OID with too large a number in its ${this.#part}`,
      );
      numbers.push(partial);
      partial = 0n;
    }
    this.expect(numbers.length > 0 && partial === 0n);
    const [first = 0n, ...others] = numbers;
    const root = first < 80n ? first / 40n : 2n;
    return [root, first - 40n * root, ...others].join('.');
  }
}
