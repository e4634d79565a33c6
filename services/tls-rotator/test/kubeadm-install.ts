// Installs tls-rotator on kubeadm nodes, following "A first rotation" in docs/automation/tls-rotation.md.
import { cp, readFile, writeFile } from 'node:fs/promises';
import { renderProductionNatsConfig } from '@colonnade/bus';
import { findNatsServer, startNats } from '@colonnade/embedded/servers';
import { getCliPath } from '@colonnade/test-support/bundles';
import { startTcpBalancer } from '@colonnade/test-support/kube-nodes/balancer';
import type { KubeadmCluster } from '@colonnade/test-support/kubeadm/cluster';
import { createTestCa } from '@colonnade/test-support/pki';

const MANIFESTS = new URL('../../../infra/kubernetes/tls-rotator', import.meta.url);
const COLONNADE = `${process.execPath} ${getCliPath()}`;

export type InstalledRotator = AsyncDisposable & {
  /** Runs `colonnade tls …` as the operator, and returns its output followed by `exit CODE`. */
  tls(args: string): Promise<string>;
};

/** Starts NATS at `gateway`, applies the shipped manifests, and waits until both pods are ready. */
export async function installRotator(
  kube: KubeadmCluster,
  gateway: string,
  dir: string,
): Promise<InstalledRotator> {
  await using resources = new AsyncDisposableStack();
  const ca = createTestCa(dir, 'nats');
  const leaf = ca.issue('server', { names: [`IP:${gateway}`, 'DNS:localhost'] });
  await cp(leaf.certFile, `${dir}/tls.crt`);
  await cp(leaf.keyFile, `${dir}/tls.key`);
  await kube.shell(`${COLONNADE} bus creds --dir ${dir}`);
  const configText = renderProductionNatsConfig()
    .replaceAll('/etc/colonnade/nats/', `${dir}/`)
    .replace(/store_dir: .*/u, '')
    .replace(/max_file_store: \d+/u, 'max_file_store: 67108864');
  const binary = (await findNatsServer({ report() {} })).path;
  const nats = resources.use(await startNats({ binary, dir, configText }));
  resources.use(
    await startTcpBalancer([{ host: '127.0.0.1', port: nats.port }], { host: gateway, port: 4222 }),
  );

  await cp(MANIFESTS, `${dir}/manifests`, { recursive: true });
  const deployment = (await readFile(`${dir}/manifests/deployment.yaml`, 'utf8'))
    .replace('nats.colonnade.svc', gateway)
    .replace('10.0.0.0/28', `${gateway}/28`);
  await writeFile(`${dir}/manifests/deployment.yaml`, deployment);
  await writeFile(`${dir}/rotator`, kube.sshKey, { mode: 0o600 });
  await writeFile(`${dir}/known_hosts`, kube.knownHosts);
  await kube.shell(
    `kubectl apply -f manifests/namespace.yaml
    secret() { kubectl -n colonnade create secret generic "$@"; }
    secret tls-rotator-ssh --from-file=ssh-privatekey=rotator
    secret tls-rotator-known-hosts --from-file=known_hosts
    secret tls-rotator-nats --from-file=nkey-seed=tls-rotator.nk --from-file=ca.crt=${ca.certFile}
    kubectl apply -k manifests
    kubectl -n colonnade rollout status --timeout=300s deployment/tls-rotator ||
      { kubectl -n colonnade describe pods >&2; exit 1; }`,
    dir,
  );
  const operator = `COLONNADE_NATS_URL=nats://${gateway}:4222 COLONNADE_NATS_NKEY_FILE=${dir}/operator.nk COLONNADE_NATS_CA_FILE=${ca.certFile}`;
  const owned = resources.move();
  return {
    tls: (args) => kube.shell(`set +e; ${operator} ${COLONNADE} tls ${args} 2>&1; echo "exit $?"`),
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}
