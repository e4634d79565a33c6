import { existsSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import path from 'node:path';
import { findOnPath, runCommand } from '@colonnade/embedded/servers';
import { installFromConda } from '@colonnade/test-support/conda';
import { writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { findKube } from '@colonnade/test-support/find-kube';
import { type Kube, startKube } from '@colonnade/test-support/kube';
import type { Narrator } from './narrator.ts';
import { getErrorMessage, MissingProgram } from './run-steps.ts';

export type TourCluster = Kube & { kubectl: string; kubeconfig: string };

const MANIFESTS = path.join(import.meta.dirname, '../../infra/kubernetes/tls-rotator');

/**
 * Starts a Kubernetes API server that knows the IngressTLS resource, and writes its kubeconfig to `dir`.
 * @returns the reason instead, if one of the programs for the TLS step can't be obtained
 */
export async function startCluster(dir: string, narrator: Narrator): Promise<TourCluster | MissingProgram> {
  const kubectl = await findPrograms().catch(
    (cause) => new MissingProgram(getErrorMessage(cause), { cause }),
  );
  if (kubectl instanceof MissingProgram) {
    narrator.say(`The tour will skip its last step, which needs Kubernetes. ${kubectl.message}`);
    return kubectl;
  }
  narrator.say('First it starts a Kubernetes API server for the last step.');
  await using startup = new AsyncDisposableStack();
  const kube = startup.use(await startKube());
  const kubeconfig = path.join(dir, 'cluster.kubeconfig');
  const server = { server: kube.url, 'certificate-authority-data': Buffer.from(kube.ca).toString('base64') };
  await rename(await writeKubeconfig(dir, server, { token: 'admin-token' }), kubeconfig);
  const options = { cwd: MANIFESTS, env: { HOME: dir, KUBECONFIG: kubeconfig } };
  await runCommand(kubectl, ['apply', '-f', 'namespace.yaml', '-f', 'crd.yaml'], options);
  await runCommand(kubectl, ['wait', '--for=condition=Established', '-f', 'crd.yaml'], options);
  startup.move();
  return { ...kube, kubectl, kubeconfig };
}

/** @returns the path of kubectl @throws Error that says what to install */
async function findPrograms(): Promise<string> {
  if (findOnPath('openssl', process.env).length === 0)
    throw new Error('Install openssl, which creates the certificates for this step.');
  const { apiserver, etcd } = await findKube();
  const missing = [apiserver, etcd].find((program) => !existsSync(program));
  if (missing !== undefined)
    throw new Error(`${missing} does not exist. Install it there, or unset KUBEBUILDER_ASSETS.`);
  const siblingKubectl = path.join(path.dirname(apiserver), 'kubectl');
  return existsSync(siblingKubectl)
    ? siblingKubectl
    : path.join(await installFromConda('kubectl'), 'kubectl');
}
