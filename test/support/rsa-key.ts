import { generateKeyPairSync } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';

/** Writes a new private RSA key as PEM, with mode 0600. @returns the path of the file */
export async function writeRsaKey(dir: string, name: string, bits = 2048): Promise<string> {
  const file = path.join(dir, `${name}.pem`);
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: bits });
  await writeFile(file, privateKey.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 });
  return file;
}
