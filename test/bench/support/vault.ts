import { execFile } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import type { OpenBao } from '@colonnade/test-support/openbao';

const run = promisify(execFile);

export const SALTEXT_VAULT = 'saltext-vault==1.8.0';

/** Lets a master in `dir` read OpenBao through saltext-vault, and returns the options for its configuration. */
export async function configureVault(bao: OpenBao, dir: string): Promise<object> {
  // The module signs its requests with the master's key, and verifies the signature itself.
  await mkdir(path.join(dir, 'pki'), { recursive: true });
  await mkdir(path.join(dir, 'cache', 'proc'), { recursive: true });
  const pem = path.join(dir, 'pki', 'master.pem');
  const pub = path.join(dir, 'pki', 'master.pub');
  await run('openssl', ['genrsa', '-out', pem, '2048']);
  await run('openssl', ['rsa', '-in', pem, '-pubout', '-out', pub]);
  // The master issues each minion a token with this policy, and caches it.
  await bao.call('sys/policies/acl/bench', { policy: 'path "secret/*" { capabilities = ["read"] }' });
  return {
    pki_dir: path.join(dir, 'pki'),
    cachedir: path.join(dir, 'cache'),
    vault: {
      auth: { method: 'token', token: bao.token },
      server: { url: bao.url },
      policies: { assign: ['bench'] },
      // By default, a token allows one read and is not cached, so every compile would wait two seconds for a new one.
      cache: { backend: 'disk' },
      issue: { token: { params: { num_uses: 0 } } },
    },
  };
}
