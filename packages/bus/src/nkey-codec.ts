// The text form of NATS's keys: a prefix, the key and a CRC-16, in base32. The nkeys library doesn't export its codec,
// and its public API can neither take a raw seed nor return one.
import { Prefix } from '@nats-io/nkeys';
import { base32nopad } from '@scure/base';

const KEY_BYTES = 32;

export function encodePublicKey(role: Prefix, key: Uint8Array): string {
  return encode([role], key);
}

/** The first five bits mark a seed, and the next five hold its role. */
export function encodeSeed(role: Prefix, seed: Uint8Array): string {
  return encode([Prefix.Seed | (role >> 5), (role & 31) << 3], seed);
}

/** @throws Error if the text is not a seed, or its checksum is wrong */
export function decodeSeed(text: string): { role: Prefix; seed: Uint8Array } {
  const bytes = Buffer.from(base32nopad.decode(text));
  const role = ((bytes.readUInt16BE() >> 3) & 0xff) as Prefix;
  const seed = bytes.subarray(2, -2);
  if (seed.length !== KEY_BYTES || encodeSeed(role, seed) !== text) throw new Error('not an nkey seed');
  return { role, seed };
}

function encode(prefix: readonly number[], key: Uint8Array): string {
  const bytes = [...prefix, ...key];
  const checksum = computeCrc16(bytes);
  return base32nopad.encode(Uint8Array.of(...bytes, checksum & 0xff, checksum >> 8));
}

/** CRC-16/XMODEM. */
function computeCrc16(bytes: readonly number[]): number {
  let crc = 0;
  for (const byte of bytes) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit += 1) crc = ((crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  return crc;
}
