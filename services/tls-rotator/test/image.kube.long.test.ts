import assert from 'node:assert/strict';
import { copyFile, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { renderProductionNatsConfig } from '@colonnade/bus';
import { findNatsServer, startChild, startNats } from '@colonnade/embedded/servers';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { findFreePort } from '@colonnade/test-support/free-port';
import { buildImage, skipWithoutImage } from '@colonnade/test-support/image';
import { type Kube, startKube } from '@colonnade/test-support/kube';
import { createKubectlShell, type KubectlShell } from '@colonnade/test-support/kubectl';
import { createTestCa } from '@colonnade/test-support/pki';
import { createClusterAdmin } from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

const COLONNADE = `${process.execPath} packages/cli/src/main.ts`;
const WAIT_OPTIONS = { limitMs: 120_000, everyMs: 500 };
const skip = skipWithoutImage() || (await skipWithoutKube());

/**
 * Derives a container from the Deployment as a kubelet would: command, user, variables, volumes and service account.
 */
async function buildContainer(kube: Kube, shell: KubectlShell) {
  const { spec } = JSON.parse(await shell('kubectl -n colonnade get deployment tls-rotator -o json')).spec
    .template;
  const [{ command, env: variables, volumeMounts, livenessProbe, readinessProbe }] = spec.containers;
  const user = `${spec.securityContext.runAsUser}:${spec.securityContext.fsGroup}`;
  const readSecret = async (name: string, key: string) =>
    (await createClusterAdmin(kube.call).readSecretData('colonnade', name))?.[key] ?? '';
  const fields: Record<string, string> = {
    'metadata.name': 'tls-rotator-1',
    'metadata.namespace': 'colonnade',
  };
  const env: Record<string, string> = {
    KUBERNETES_SERVICE_HOST: '127.0.0.1',
    KUBERNETES_SERVICE_PORT: new URL(kube.url).port,
  };
  for (const { name, value, valueFrom } of variables)
    env[name] =
      value ??
      fields[valueFrom.fieldRef?.fieldPath] ??
      (await readSecret(valueFrom.secretKeyRef.name, valueFrom.secretKeyRef.key));
  const mounts: Record<string, string> = {};
  const mount = async (targetPath: string, files: Record<string, string>) => {
    const dir = await mkdtemp(path.join(kube.dir, 'volume-'));
    for (const [name, text] of Object.entries(files)) await writeFile(path.join(dir, name), text);
    await shell(`chown -R ${user} ${dir}`);
    mounts[targetPath] = dir;
  };
  for (const { name, mountPath } of volumeMounts) {
    const { secretName, items = [] } =
      spec.volumes.find((volume: { name: string }) => volume.name === name).secret ?? {};
    const files: Record<string, string> = {};
    for (const item of items) files[item.path] = await readSecret(secretName, item.key);
    await mount(mountPath, files);
  }
  const token = (await shell(`kubectl -n colonnade create token ${spec.serviceAccountName}`)).trim();
  await mount('/var/run/secrets/kubernetes.io/serviceaccount', { token, 'ca.crt': kube.ca });
  return { command, user, env, mounts, probes: [livenessProbe.httpGet.path, readinessProbe.httpGet.path] };
}

test('the Deployment starts from the image, rotates a Secret and answers over NATS', { skip }, async () => {
  await using image = await buildImage();
  await using kube = await startKube();
  const { dir } = kube;
  const shell = await createKubectlShell(kube);
  const cluster = createClusterAdmin(kube.call);
  const ca = createTestCa(dir, 'ca');
  const leaf = ca.issue('server');
  await copyFile(leaf.certFile, `${dir}/tls.crt`);
  await copyFile(leaf.keyFile, `${dir}/tls.key`);
  await shell(`${COLONNADE} bus creds --dir ${dir}
    kubectl apply -f infra/kubernetes/tls-rotator/namespace.yaml
    kubectl -n colonnade create secret generic tls-rotator-nats --from-file=nkey-seed=${dir}/tls-rotator.nk --from-file=ca.crt=${ca.certFile}
    kubectl apply -k infra/kubernetes/tls-rotator`);
  const configText = renderProductionNatsConfig()
    .replaceAll('/etc/colonnade/nats/', `${dir}/`)
    .replace(/store_dir: .*/u, '')
    .replace(/max_file_store: \d+/u, 'max_file_store: 67108864');
  await using nats = await startNats({
    binary: (await findNatsServer({ report() {} })).path,
    dir,
    configText,
  });
  const container = await buildContainer(kube, shell);
  const port = await findFreePort();
  // The container shares the host's network, so every address is on loopback.
  Object.assign(container.env, { NATS_URL: nats.url, OPS_HOST: '127.0.0.1', OPS_PORT: `${port}` });
  const logFile = path.join(dir, 'pod.log');
  await using _pod = await startChild({ ...image.container(container), logFile });
  for (const probe of container.probes) {
    const isUp = async () => (await fetch(`http://127.0.0.1:${port}${probe}`)).ok;
    await waitFor(probe, isUp, WAIT_OPTIONS).catch(async () => assert.fail(await readFile(logFile, 'utf8')));
  }
  await cluster.createNamespace('dapp-ingress');
  await cluster.createSecret('dapp-ingress', { 'tls.crt': leaf.cert, 'tls.key': leaf.key });
  const sourceSecretRef = { namespace: 'dapp-ingress', name: 'ingress-tls' };
  await cluster.createIngress('common', { sourceSecretRef, namespaces: ['default'], createIfMissing: true });
  await cluster.waitForCondition('common', 'Ready', 'True Rotated');
  assert.equal((await cluster.readSecretData('default'))?.['tls.crt'], leaf.cert);
  const operator = `COLONNADE_NATS_URL=${nats.url} COLONNADE_NATS_NKEY_FILE=${dir}/operator.nk COLONNADE_NATS_CA_FILE=${ca.certFile}`;
  assert.match(
    await waitFor('its status', () => shell(`${operator} ${COLONNADE} tls status`), WAIT_OPTIONS),
    /common +True/u,
  );
});
