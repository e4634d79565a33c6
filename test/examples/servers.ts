// The servers that the examples refer to. Their addresses are passed in shell variables.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Stack } from '@colonnade/embedded';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { getStackEnv, writePrivateFile } from '@colonnade/test-support/cli/harness';
import { startFakeWebhook, writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { findFreePort } from '@colonnade/test-support/free-port';
import { startKube } from '@colonnade/test-support/kube';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { createTestCa } from '@colonnade/test-support/pki';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { startTestStack } from '@colonnade/test-support/stack';
import {
  applyManifests,
  createClusterAdmin,
  startRotator,
  writeRestrictedKubeconfig,
} from '@colonnade/test-support/tls-rotator/harness';
import { MongoClient } from 'mongodb';

/** Starts Colonnade with an exchange, an issuer, webhooks and a Salt.Box database. */
export async function startExampleServers(resources: AsyncDisposableStack, dir: string) {
  const issuer = resources.use(await startOidcIssuer('colonnade'));
  const webhook = resources.use(await startFakeWebhook());
  // This subscriber refuses every event, to produce dead letters.
  const subscriber = resources.use(createServer((_request, response) => response.writeHead(500).end()));
  await once(subscriber.listen(0, '127.0.0.1'), 'listening');
  const origin = `http://127.0.0.1:${(subscriber.address() as AddressInfo).port}`;
  const [mongo = '', mongoOptions = ''] = (await startSaltBox(resources)).split('/?');
  const ingest = await prepareIngest(dir);
  const httpPort = await findFreePort();
  const signIn = { url: `http://127.0.0.1:${httpPort}`, teams: { web: { collections: ['web'] } } };
  const env = {
    ...ingest.env,
    OIDC_ISSUER: issuer.url,
    OIDC_AUDIENCE: 'colonnade',
    OIDC_ROLES_FILE: await writePrivateFile(dir, 'roles.json', '[{"group":"operators","role":"viewer"}]'),
    SIGN_IN_FILE: await writePrivateFile(dir, 'sign-in.json', JSON.stringify(signIn)),
    KMS_KEY_PREPUBLISH_S: '0',
    DELETION_HOOKS: 'off',
    WEBHOOK_ORIGINS: origin,
    DELIVERY_ATTEMPTS_S: '1',
  };
  const world = resources.use(await startTestStack({ env, httpPort, exchangePort: 0 }));
  const variables = {
    ...getStackEnv(world),
    URL: world.stack.api.url,
    STORE: world.stack.storePath,
    MONGO: mongo,
    MONGO_OPTIONS: `?${mongoOptions}`,
    ISSUER: issuer.url,
    SUBSCRIBER: origin,
    WEBHOOK: await writeKubeconfig(dir, { server: webhook.url }),
    INGEST: ingest.kubeconfig,
  };
  return { world, variables };
}

/**
 * Starts a MongoDB with a small Salt.Box database.
 * @returns its URL
 */
export async function startSaltBox(resources: AsyncDisposableStack): Promise<string> {
  const { url } = resources.use(await startReplicaSet({ members: 1 }));
  await using client = new MongoClient(url);
  const pillarKey = { tgt_type: 'root', tgt_id: 'root', pillarenv: 'base', name: 'a' };
  await client
    .db('pillars')
    .collection('pillars')
    .insertOne({ ...pillarKey, value: 1, is_secret: false, created_by: 'ann' });
  const saltBox = client.db('saltbox');
  const root = await saltBox.collection('minion_collections').insertOne({ slug: 'root', query: {} });
  await saltBox.collection('pillars').insertOne({
    ...pillarKey,
    tgt_id: root.insertedId,
    value: 1,
    is_secret: false,
    created_by: { sub: 'ann' },
  });
  return url;
}

async function prepareIngest(dir: string) {
  const authority = await createTestAuthority(dir, 'ingest');
  const server = await authority.issue('sink');
  const client = await authority.issue('kube-apiserver');
  const port = await findFreePort();
  return {
    env: {
      INGEST_PORT: String(port),
      INGEST_TLS_CERT_FILE: server.certFile,
      INGEST_TLS_KEY_FILE: server.keyFile,
      INGEST_CLIENT_CA_FILE: authority.certFile,
    },
    kubeconfig: await writeKubeconfig(
      dir,
      { server: `https://127.0.0.1:${port}/clusters/prod`, 'certificate-authority': authority.certFile },
      { 'client-certificate': client.certFile, 'client-key': client.keyFile },
    ),
  };
}

/** Adds a Kubernetes cluster in which tls-rotator manages the IngressTLS `common-tls`. */
export async function addKubernetes(
  resources: AsyncDisposableStack,
  { dir, nats, secrets }: Stack,
): Promise<void> {
  const kube = resources.use(await startKube());
  await applyManifests(kube.call);
  const cluster = createClusterAdmin(kube.call);
  const ca = createTestCa(dir, 'ca');
  const { cert, key } = ca.issue('ingress');
  for (const name of ['ingress', 'shop']) await cluster.createNamespace(name);
  await cluster.createSecret('ingress', { 'tls.crt': cert, 'tls.key': key, 'ca.crt': ca.cert });
  const bus = { NATS_URL: nats.url, NATS_NKEY_SEED: secrets.busNkeys['tls-rotator'].seed };
  resources.use(await startRotator(await writeRestrictedKubeconfig(kube, dir), bus));
  const sourceSecretRef = { namespace: 'ingress', name: 'ingress-tls' };
  await cluster.createIngress('common-tls', { sourceSecretRef, createIfMissing: true, namespaces: ['shop'] });
  await cluster.waitForCondition('common-tls', 'Ready', 'True Rotated');
}
