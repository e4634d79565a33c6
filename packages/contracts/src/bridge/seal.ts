// The sealed form of the bridge's messages. infra/salt/colonnade_salt/lib/seal.py is the same for Salt.
//
//   header  = 0x02, key id (8), enc (32), nonce (12)
//   request = header, ciphertext, tag (16)
//   reply   = 0x02, nonce (12), ciphertext, tag (16)
//
// The request's header is the associated data of both messages, so a reply opens only for its own request.
import {
  createCipheriv,
  createDecipheriv,
  createSecretKey,
  hash,
  type KeyObject,
  randomBytes,
} from 'node:crypto';
import { CipherSuite, DhkemX25519HkdfSha256, ExportOnly, HkdfSha256 } from '@hpke/core';

/** The first byte of a sealed message. JSON never starts with this byte. */
const SEALED_MARKER = 0x02;
const ALGORITHM = 'aes-256-gcm';
const KEY_BYTES = 32;
const KEY_ID_BYTES = 8;
const ENC_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const ENC_START = 1 + KEY_ID_BYTES;
const ENC_END = ENC_START + ENC_BYTES;
const HEADER_BYTES = ENC_END + NONCE_BYTES;
const REPLY_PREFIX = Buffer.of(SEALED_MARKER);

/** The bytes that sealing adds to a reply. */
export const SEALED_REPLY_OVERHEAD = 1 + NONCE_BYTES + TAG_BYTES;

/**
 * HPKE (RFC 9180) is used only for key agreement. Its own encryption needs a message counter, which mergers cannot
 * share.
 */
export const BRIDGE_SUITE = new CipherSuite({
  kem: new DhkemX25519HkdfSha256(),
  kdf: new HkdfSha256(),
  aead: new ExportOnly(),
});

/** The two keys that one worker of a master shares with the mergers. */
export type SealKeys = { request: KeyObject; reply: KeyObject };

/** The master's keys, plus the prefix that begins each of its requests. */
export type SenderSeal = SealKeys & { prefix: Buffer };

/** The mergers' key pair, in base64. */
export type BridgeKeyPair = { privateKey: string; publicKey: string };

/** Returns the hexadecimal ID by which a request refers to a public key. */
export function bridgeKeyId(publicKey: string): string {
  return hash('sha256', Buffer.from(publicKey, 'base64')).slice(0, 2 * KEY_ID_BYTES);
}

/**
 * Establishes new keys with the holder of the private key.
 * @throws HpkeError if the public key is unusable
 */
export async function setUpSender(publicKey: string, master: string): Promise<SenderSeal> {
  const context = await BRIDGE_SUITE.createSenderContext({
    recipientPublicKey: await BRIDGE_SUITE.kem.deserializePublicKey(Buffer.from(publicKey, 'base64')),
    info: buildHpkeInfo(master),
  });
  const keyId = Buffer.from(bridgeKeyId(publicKey), 'hex');
  const prefix = Buffer.concat([Buffer.of(SEALED_MARKER), keyId, Buffer.from(context.enc)]);
  return { ...(await exportKeys(context)), prefix };
}

/**
 * Derives the keys for a request that `readSealedHeader` has accepted.
 * @throws HpkeError if its `enc` is not a usable public key
 */
export async function setUpRecipient(
  pair: BridgeKeyPair,
  master: string,
  request: Buffer,
): Promise<SealKeys> {
  const { kem } = BRIDGE_SUITE;
  const context = await BRIDGE_SUITE.createRecipientContext({
    recipientKey: {
      privateKey: await kem.deserializePrivateKey(Buffer.from(pair.privateKey, 'base64')),
      publicKey: await kem.deserializePublicKey(Buffer.from(pair.publicKey, 'base64')),
    },
    enc: request.subarray(ENC_START, ENC_END),
    info: buildHpkeInfo(master),
  });
  return await exportKeys(context);
}

/** Includes the master, so that a request copied to another master's stream fails to decrypt. */
function buildHpkeInfo(master: string): Buffer {
  return Buffer.from(`colonnade bridge v2\0${master}`);
}

async function exportKeys(context: {
  export(label: Uint8Array, bytes: number): Promise<ArrayBuffer>;
}): Promise<SealKeys> {
  const exportKey = async (label: string) =>
    createSecretKey(Buffer.from(await context.export(Buffer.from(label), KEY_BYTES)));
  return { request: await exportKey('request'), reply: await exportKey('reply') };
}

export function isSealed(message: Buffer): boolean {
  return message[0] === SEALED_MARKER;
}

/**
 * Reads the unencrypted header of a sealed request and returns its fields in hexadecimal. Requests with the same
 * `context` use the same keys.
 * @returns undefined if the request is not sealed or is too short
 */
export function readSealedHeader(request: Buffer): { keyId: string; context: string } | undefined {
  if (!isSealed(request) || request.length < HEADER_BYTES + TAG_BYTES) return undefined;
  const context = request.toString('hex', 1, ENC_END);
  return { keyId: context.slice(0, 2 * KEY_ID_BYTES), context };
}

export function sealRequest(seal: SenderSeal, text: string): Buffer {
  const nonce = nextNonce();
  const header = Buffer.concat([seal.prefix, nonce]);
  return Buffer.concat([header, ...encrypt(seal.request, nonce, header, text)]);
}

/** @returns undefined if the request was altered or sealed with other keys */
export function openRequest(keys: SealKeys, request: Buffer): Buffer | undefined {
  return decrypt(keys.request, request, HEADER_BYTES, request.subarray(0, HEADER_BYTES));
}

export function sealReply(keys: SealKeys, request: Buffer, text: string): Buffer {
  const nonce = nextNonce();
  const header = request.subarray(0, HEADER_BYTES);
  return Buffer.concat([REPLY_PREFIX, nonce, ...encrypt(keys.reply, nonce, header, text)]);
}

/** @returns undefined if the reply was altered, or sealed with other keys or for another request */
export function openReply(keys: SealKeys, request: Buffer, reply: Buffer): Buffer | undefined {
  return decrypt(keys.reply, reply, 1 + NONCE_BYTES, request.subarray(0, HEADER_BYTES));
}

function encrypt(key: KeyObject, nonce: Buffer, header: Buffer, text: string): [text: Buffer, tag: Buffer] {
  const cipher = createCipheriv(ALGORITHM, key, nonce).setAAD(header);
  const ciphertext = cipher.update(text, 'utf8');
  cipher.final();
  return [ciphertext, cipher.getAuthTag()];
}

/** @param start the offset of the ciphertext, which directly follows the nonce */
function decrypt(key: KeyObject, message: Buffer, start: number, header: Buffer): Buffer | undefined {
  const end = message.length - TAG_BYTES;
  if (!isSealed(message) || end < start) return undefined;
  const decipher = createDecipheriv(ALGORITHM, key, message.subarray(start - NONCE_BYTES, start));
  decipher.setAAD(header).setAuthTag(message.subarray(end));
  const plaintext = decipher.update(message.subarray(start, end));
  try {
    decipher.final();
    return plaintext;
  } catch {
    // `final` throws only when the tag is wrong.
    return undefined;
  }
}

const NONCE_POOL_SIZE = 256;
let nonces = Buffer.alloc(0);
let usedBytes = 0;

/**
 * Draws nonces from a pool of random bytes, because fetching them separately would add a third to the cost of an
 * encryption.
 */
function nextNonce(): Buffer {
  if (usedBytes === nonces.length) {
    nonces = randomBytes(NONCE_POOL_SIZE * NONCE_BYTES);
    usedBytes = 0;
  }
  usedBytes += NONCE_BYTES;
  return nonces.subarray(usedBytes - NONCE_BYTES, usedBytes);
}
