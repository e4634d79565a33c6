import { execFile } from 'node:child_process';
import { mkdtemp } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { installFromConda } from './conda.ts';
import { writeKubeconfig } from './fake-webhook.ts';
import type { Kube } from './kube.ts';

/**
 * Runs a shell script, by default in the repository. Returns its combined stdout and stderr, and throws if a command
 * fails.
 */
export type KubectlShell = (script: string, cwd?: string) => Promise<string>;

/** Returns a shell whose `kubectl` is an administrator of the test's API server, and knows no other cluster. */
export async function createKubectlShell({
  url,
  ca,
  dir,
}: Pick<Kube, 'url' | 'ca' | 'dir'>): Promise<KubectlShell> {
  const HOME = await mkdtemp(path.join(dir, 'kubectl-'));
  const cluster = { server: url, 'certificate-authority-data': Buffer.from(ca).toString('base64') };
  const KUBECONFIG = await writeKubeconfig(HOME, cluster, { token: 'admin-token' });
  const env = { HOME, KUBECONFIG, PATH: `${await installFromConda('kubectl')}:${process.env.PATH}` };
  return async (script, cwd = path.join(import.meta.dirname, '../..')) => {
    const { stdout, stderr } = await promisify(execFile)('/bin/sh', ['-ec', script], { env, cwd });
    return stdout + stderr;
  };
}
