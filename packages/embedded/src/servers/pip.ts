import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { getCACertificates } from 'node:tls';
import { unpackDebianPackages } from './debian.ts';
import { findOnPath, runCommand } from './tools.ts';

/** A Python that has pip, and the environment to run it in. */
export type Pip = { python: string; env: NodeJS.ProcessEnv };

/** Debian's python3 has no pip by default, so the first python3 on the PATH may not work. */
export async function findPip(env: NodeJS.ProcessEnv): Promise<Pip | undefined> {
  for (const python of findOnPath('python3', env)) {
    const works = await runCommand(python, ['-m', 'pip', '--version'], { env, limitMs: 30_000 }).then(
      () => true,
      () => false,
    );
    if (works) return { python, env };
  }
  return undefined;
}

/** Unpacks the distribution's Python and pip into `dir`, whichever parts of them the system already has. */
export async function unpackPip(dir: string, baseEnv: NodeJS.ProcessEnv): Promise<Pip> {
  await unpackDebianPackages('python3', ['python3-pip'], dir, baseEnv, { dependencies: 'all' });
  const home = path.join(dir, 'root', 'usr');
  const env: NodeJS.ProcessEnv = {
    ...baseEnv,
    PYTHONHOME: home,
    PYTHONPATH: `${home}/lib/python3/dist-packages`,
  };
  // A minimal system has no trusted certificates, but Node.js brings its own.
  if (!env.PIP_CERT && !existsSync('/etc/ssl/certs/ca-certificates.crt')) {
    env.PIP_CERT = path.join(dir, 'trusted.pem');
    await writeFile(env.PIP_CERT, getCACertificates().join('\n'));
  }
  return { python: path.join(dir, 'bin', 'python3'), env };
}
