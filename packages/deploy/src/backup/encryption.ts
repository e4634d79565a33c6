// Encrypts in the age format with a library, so that hosts and pods don't need the program.
import { createPublicKey, diffieHellman, generateKeyPairSync } from 'node:crypto';
import { bech32 } from '@scure/base';
import { Encrypter } from 'age-encryption';

/** Never quotes the recipient, which might be a private key that was pasted by mistake. */
export function findRecipientProblem(recipient: string): string | undefined {
  if (!/^age1[0-9a-z]+$/u.test(recipient))
    return 'must be a public key from age-keygen, which begins with age1';
  const decoded = bech32.decodeUnsafe(recipient, false);
  if (!decoded) return 'has a wrong checksum, so it was mistyped or cut off: copy the public key again';
  try {
    new Encrypter().addRecipient(recipient);
    if (decoded.prefix === 'age') assertUsableX25519Key(bech32.fromWords(decoded.words));
    return undefined;
  } catch {
    return 'is not a key that backups can be encrypted to: use one from age-keygen, without a plugin';
  }
}

/** Some points, such as zero, have a valid checksum but no private key. */
function assertUsableX25519Key(bytes: Uint8Array): void {
  const key = { kty: 'OKP', crv: 'X25519', x: Buffer.from(bytes).toString('base64url') };
  diffieHellman({
    privateKey: generateKeyPairSync('x25519').privateKey,
    publicKey: createPublicKey({ format: 'jwk', key }),
  });
}

function createEncrypter(recipients: readonly string[]): Encrypter {
  // The library would write a file that nobody can decrypt.
  if (recipients.length === 0) throw new RangeError('cannot encrypt without a recipient');
  const encrypter = new Encrypter();
  for (const recipient of recipients) encrypter.addRecipient(recipient);
  return encrypter;
}

export const encryptBytes = async (plain: Uint8Array, recipients: readonly string[]): Promise<Buffer> =>
  Buffer.from(await createEncrypter(recipients).encrypt(plain));

/** Reads the input only as fast as the result is consumed. */
export async function* encryptStream(
  plain: AsyncIterable<Uint8Array>,
  recipients: readonly string[],
): AsyncGenerator<Uint8Array> {
  yield* await createEncrypter(recipients).encrypt(ReadableStream.from(plain));
}
