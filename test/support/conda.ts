import { existsSync } from 'node:fs';
import path from 'node:path';
import {
  findOnPath,
  getToolsCacheDir,
  installOnce,
  runCommand,
  withProgress,
} from '@colonnade/embedded/servers';

/** The single list of the packages and versions that the tests install from conda-forge. */
const ENVIRONMENTS = {
  coredns: ['coredns=1.8.4'],
  deployTools: ['docker-compose=5.5.1', 'kustomize=5.8.1'],
  kubelet: ['kubernetes-node=1.34.3'],
  kubectl: ['kubernetes-client=1.34.3'],
  kubernetes: ['kubernetes-server=1.34.3', 'etcd=3.4.16'],
  mongodb7: ['mongodb=7.0.34'],
  mongodb8: ['mongodb=8.3.7'],
  redis: ['redis-server=7.4.7'],
  ripgrep: ['ripgrep=15.2.0'],
  workflowLinters: ['actionlint=1.7.12', 'shellcheck=0.11.0'],
  'python3.11': ['python=3.11'],
  'python3.14': ['python=3.14.8', 'python-gil'],
  'python3.15': ['python=3.15.1'],
} as const;

const MICROMAMBA = 'https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html';

/**
 * Installs programs from conda-forge into the tools cache, once. If several processes call this at the same time, one
 * installs and the others wait.
 * @returns the folder that contains the programs
 * @throws ColonnadeError `unavailable` with micromamba's output, or Error if micromamba is missing
 */
export async function installFromConda(
  name: keyof typeof ENVIRONMENTS,
  env: NodeJS.ProcessEnv = process.env,
): Promise<string> {
  const packages = ENVIRONMENTS[name];
  const folder = `${packages.join('-').replaceAll('=', '-')}-${process.platform}-${process.arch}`;
  const target = path.join(getToolsCacheDir(env), folder);
  const programs = path.join(target, 'bin');
  if (existsSync(target)) return programs;
  const [micromamba] = findOnPath('micromamba', env);
  if (micromamba === undefined) {
    throw new Error(
      `Install micromamba, which gets ${packages.join(' and ')} from conda-forge: ${MICROMAMBA}`,
    );
  }
  const channel = ['--override-channels', '--channel', 'conda-forge'];
  await installOnce(target, async (partial) => {
    // Some programs contain their own path, which must be the final one.
    const prefixArgs = ['--prefix', partial, '--relocate-prefix', target];
    await withProgress(`colonnade: ${packages.join(' and ')} from conda-forge`, console.error, () =>
      runCommand(micromamba, ['create', '--yes', '--quiet', ...channel, ...prefixArgs, ...packages], { env }),
    );
  });
  return programs;
}
