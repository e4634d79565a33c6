import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

export type CertificateFiles = { certFile: string; keyFile: string };

/** Creates a certificate authority in a folder, using `openssl`. */
export async function createTestAuthority(dir: string, name: string) {
  const ca = getCertificatePaths(dir, name);
  await generateKey(ca.keyFile);
  await run('openssl', [
    'req',
    '-x509',
    '-new',
    '-key',
    ca.keyFile,
    '-subj',
    `/CN=${name}`,
    // Python 3.13 and later reject a CA without this.
    '-addext',
    'keyUsage=critical,digitalSignature,keyCertSign,cRLSign',
    '-days',
    '2',
    '-out',
    ca.certFile,
  ]);
  return {
    ...ca,
    /** Issues a certificate that works for a client with this common name, and for a server at `names`. */
    async issue(commonName: string, names = ['IP:127.0.0.1', 'DNS:localhost']): Promise<CertificateFiles> {
      const files = getCertificatePaths(dir, `${name}-${commonName}`);
      const request = `${files.certFile}.csr`;
      const extensions = `${files.certFile}.ext`;
      await generateKey(files.keyFile);
      await writeFile(
        extensions,
        `subjectAltName=${names.join(',')}\nextendedKeyUsage=serverAuth,clientAuth\n`,
      );
      await run('openssl', [
        'req',
        '-new',
        '-key',
        files.keyFile,
        '-subj',
        `/CN=${commonName}`,
        '-out',
        request,
      ]);
      const signer = ['-CA', ca.certFile, '-CAkey', ca.keyFile, '-CAcreateserial'];
      await run('openssl', [
        'x509',
        '-req',
        '-in',
        request,
        ...signer,
        '-days',
        '2',
        '-extfile',
        extensions,
        '-out',
        files.certFile,
      ]);
      return files;
    },
  };
}

function getCertificatePaths(dir: string, name: string): CertificateFiles {
  return { certFile: path.join(dir, `${name}.crt`), keyFile: path.join(dir, `${name}.key`) };
}

async function generateKey(file: string): Promise<void> {
  await run('openssl', ['ecparam', '-name', 'prime256v1', '-genkey', '-noout', '-out', file]);
}
