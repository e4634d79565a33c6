import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { createTestAuthority } from './certificates.ts';
import { tempDir } from './temp.ts';

/** Generates files that are useless if a single byte is lost: an SSH key, a PEM chain, and a file with CRLF. */
export async function generateByteExactFiles(): Promise<
  Record<'ssh_key' | 'pem_chain' | 'crlf_file', string>
> {
  await using dir = await tempDir('texts');
  const key = path.join(dir.path, 'key');
  await promisify(execFile)('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  const authority = await createTestAuthority(dir.path, 'ca');
  const leaf = await authority.issue('shop');
  const chain = await Promise.all([leaf.certFile, authority.certFile].map((file) => readFile(file, 'utf8')));
  return {
    ssh_key: await readFile(key, 'utf8'),
    pem_chain: chain.join(''),
    crlf_file: '; für "Windows"\r\n[db]\r\n\tport = 1.10 \r\n\r\n',
  };
}
