import { toOrderedObject, type Value } from '@colonnade/value';
import { BSON } from 'mongodb';

const { BSONType } = BSON;
type Element = { name: string; type: number; offset: number; length: number };

/**
 * Reads one field of a raw document. The driver's own parser would move keys such as `"22"` to the front, and turn a
 * mapping with `$ref` and `$id` into a reference.
 * @returns null if the field is absent, or undefined if it holds a type that JSON lacks
 */
export function readRawBsonField(document: Buffer, field: string): Value | undefined {
  const element = parseElements(document, 0).find(({ name }) => name === field);
  return element === undefined ? null : readElement(document, element);
}

function parseElements(bytes: Buffer, start: number): Element[] {
  return Array.from(
    BSON.onDemand.parseToElements(bytes, start),
    ([type, nameOffset, nameLength, offset, length]) => {
      return { name: bytes.toString('utf8', nameOffset, nameOffset + nameLength), type, offset, length };
    },
  );
}

function readElement(bytes: Buffer, { type, offset, length }: Element): Value | undefined {
  switch (type) {
    case BSONType.null:
      return null;
    case BSONType.bool:
      return bytes[offset] !== 0;
    case BSONType.int:
      return BigInt(bytes.readInt32LE(offset));
    case BSONType.long:
      return bytes.readBigInt64LE(offset);
    case BSONType.double: {
      const double = bytes.readDoubleLE(offset);
      return Number.isFinite(double) ? double : undefined;
    }
    case BSONType.string:
      // Skip the length prefix and the terminating zero byte.
      return bytes.toString('utf8', offset + 4, offset + length - 1);
    case BSONType.array:
      return readMembers(bytes, offset)?.map(([, item]) => item);
    case BSONType.object: {
      const members = readMembers(bytes, offset);
      return members && toOrderedObject(members);
    }
    default:
      return undefined;
  }
}

function readMembers(bytes: Buffer, start: number): [string, Value][] | undefined {
  const members: [string, Value][] = [];
  for (const element of parseElements(bytes, start)) {
    const value = readElement(bytes, element);
    if (value === undefined) return undefined;
    members.push([element.name, value]);
  }
  return members;
}
