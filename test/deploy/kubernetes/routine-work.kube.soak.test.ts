// Each test reports how many of Salt's requests failed. On a quiet machine, only the kills should fail any.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { LAST_RELEASE } from '@colonnade/test-support/releases';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type Cluster, skipWithoutCluster, startCluster } from './cluster.ts';
import { ROLLOUT_WAIT } from './rollout.ts';
import { requestPasswordInSalt, runWithSaltTraffic } from './salt.ts';
import { type KubeSite, openKubeSite, PASSWORD } from './site.ts';

/** The parts that a request for a pillar depends on. */
const CRITICAL_PATH_PARTS = [
  'redis',
  'mongodb',
  'nats',
  'gateway',
  'pillar-merger',
  'crypto-kms',
  'sentinel',
];

const IS_PRIMARY: Record<string, string> = {
  redis: `kubectl exec $pod -- sh -c '. /etc/colonnade/redis/functions; redis ROLE' | grep -qx master`,
  mongodb: `kubectl logs $pod | grep 'Replica set state transition' | tail -n 1 | grep -q '"newState":"PRIMARY"'`,
};

/** NATS greets a client in plain text, and then expects TLS. */
const GREET_EXCHANGE = `const socket = net.connect({ host: 'exchange.example', port: 4223, localAddress: process.argv[1] });
setTimeout(() => process.exit(1), 5000);
socket.once('data', () => tls.connect({ socket, servername: 'exchange.example', ca: fs.readFileSync('secrets/ca.crt') }, () => process.exit(0)));`;

describe('Salt outside a Kubernetes cluster', {
  skip: await skipWithoutCluster(),
  timeout: 2_700_000,
}, () => {
  const resources = new AsyncDisposableStack();
  let cluster: Cluster;
  let site: KubeSite;

  const buildConfig = () => ({
    exchange: true,
    outside: {
      bridge: { address: 'bridge.example', allow: [site.range] },
      exchange: { address: 'exchange.example', allow: [site.range] },
    },
  });
  const greetExchange = (from = '') => `${process.execPath} -e "${GREET_EXCHANGE}" ${from}`;
  const listPods = (part: string, field: string) =>
    `kubectl get pods -l app.kubernetes.io/name=${part} -o jsonpath='{.items[*].metadata.${field}}'`;

  /** The part's primary if it has one, or else its first pod. */
  const choosePod = (part: string): Promise<string> =>
    site.retryCommand(
      `for pod in $(${listPods(part, 'name')}); do if ${IS_PRIMARY[part] ?? 'true'}; then printf $pod; exit; fi; done; false`,
    );

  /** Even a forced deletion lets a pod begin to hand over, so its processes are killed first. */
  async function kill(pod: string): Promise<void> {
    const id = await site.run(
      `kubectl get pod ${pod} -o jsonpath='{.status.containerStatuses[0].containerID}'`,
    );
    await cluster.sh(
      `/opt/debian/usr/bin/ctr --namespace k8s.io tasks kill --signal KILL ${id.split('//')[1]}`,
    );
    await site.run(`kubectl delete pod ${pod} --now`);
  }

  before(async () => {
    cluster = resources.use(await startCluster());
    site = resources.use(await openKubeSite(cluster, 'routine', LAST_RELEASE));
    await site.install(buildConfig());
  });
  after(() => resources.disposeAsync());

  test('an upgrade from the previous release, by changing only the tag of its manifests', async (t) => {
    await runWithSaltTraffic(site, t, async () => {
      await site.useCheckout();
      const images = [{ name: 'colonnade', newTag: site.image.replace('colonnade:', '') }];
      await site.run(`mkdir synced; echo '${JSON.stringify({ resources: ['../out/gitops'], images })}' >synced/kustomization.yaml
kubectl apply -k synced`);
      await site.waitUntilReady();
      await site.retryCommand('printf later | colonnade pillar create afterwards --root --secret');
    });
    assert.match(await site.run('colonnade pillar reveal password --root'), new RegExp(PASSWORD, 'u'));
  });

  test("applying this release's manifests", async (t) => {
    await site.writeSiteConfig(buildConfig());
    await runWithSaltTraffic(site, t, site.apply);
  });

  test('the exchange admits only the allowed range', async () => {
    await site.retryCommand(greetExchange());
    assert.notEqual((await site.attempt(greetExchange(site.unlistedAddress))).code, 0);
  });

  test('adding a master restarts no Redis', async (t) => {
    const earlier = await site.run(listPods('redis', 'uid'));
    await runWithSaltTraffic(site, t, async () => {
      await site.run('colonnade deploy master salt-west');
      await site.apply();
      await site.retryCommand(
        `for pod in 0 1 2; do kubectl exec redis-$pod -- grep -q salt-west /etc/colonnade/redis/users.acl; done`,
      );
    });
    await waitFor(
      'the new master',
      async () => (await requestPasswordInSalt(site, 'salt-west')).password === PASSWORD,
      ROLLOUT_WAIT,
    );
    assert.equal(await site.run(listPods('redis', 'uid')), earlier);
  });

  test('counts TLS errors in the logs, which only an overloaded machine should cause', async (t) => {
    const logs = await site.run(
      'for part in redis sentinel nats exchange mongodb; do kubectl logs --since 40s $part-0; done',
    );
    t.diagnostic(`${logs.match(/Error accepting|TLS handshake/gu)?.length ?? 0} TLS errors in 40 s`);
  });

  test('renewing certificates, which is a rolling restart of every server', async (t) => {
    const earlier = await site.run(listPods('redis', 'uid'));
    await runWithSaltTraffic(site, t, async () => {
      await site.run(
        `colonnade deploy files out $(cd secrets; printf ' --renew %s' *.svc.crt) && kubectl apply -k out`,
      );
      await site.waitUntilReady();
    });
    assert.notEqual(await site.run(listPods('redis', 'uid')), earlier);
    await site.retryCommand(greetExchange());
  });

  test('a rolling restart of the gateway, the mergers and crypto-kms', async (t) => {
    await runWithSaltTraffic(site, t, async () => {
      await site.run(
        'kubectl rollout restart deployment/gateway deployment/pillar-merger statefulset/crypto-kms',
      );
      await site.waitUntilReady();
      await site.retryCommand('! kubectl get pods | grep Terminating');
    });
  });

  test('evicting one pod of each part at once, including the primaries', async (t) => {
    const pods = await Promise.all(CRITICAL_PATH_PARTS.map(choosePod));
    await runWithSaltTraffic(site, t, async () => {
      for (const pod of pods) await site.evict(pod);
      await site.retryCommand('! kubectl get pods | grep Terminating');
      await site.waitUntilReady();
    });
  });

  for (const part of CRITICAL_PATH_PARTS) {
    test(`killing ${part in IS_PRIMARY ? 'the primary' : 'a pod'} of ${part}`, async (t) => {
      const pod = await choosePod(part);
      await runWithSaltTraffic(site, t, () => kill(pod));
    });
  }

  test('every killed pod rejoins', () => site.waitUntilReady());

  test('deleting all pods at once', async (t) => {
    await runWithSaltTraffic(site, t, () => site.run('kubectl delete pods --all').then(site.waitUntilReady));
  });
});
