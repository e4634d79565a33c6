import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { after, describe, test } from 'node:test';
import { parse } from 'yaml';
import { ensureCertificate } from '../src/certificates.ts';
import { buildExchangeServerFiles } from '../src/config/nats.ts';
import type { Installation } from '../src/installation.ts';
import { addMaster } from '../src/masters.ts';
import { buildManifestGroups } from '../src/runtimes/kubernetes/files.ts';
import { openLocalSite } from './local-pods.ts';

const allow = ['192.0.2.0/24'];
const EXCHANGE = 'exchange-0.exchange.pillars.svc';

function find(site: Installation, kind: string, name: string) {
  const manifests = buildManifestGroups(site).flatMap(([, group]) => group);
  return manifests.find((manifest) => manifest.kind === kind && manifest.metadata.name === name);
}

async function addWest(site: Installation) {
  for (const file of ['token', 'redis-password', 'users.acl'])
    site.secrets.put(`masters/west/${file}`, 'user master-west');
  site.secrets.put('masters/west/colonnade.conf', 'master: west');
  await addMaster(site, 'west');
  assert.equal(site.secrets.has('masters/west/colonnade.conf'), false);
  return parse(site.secrets.get('masters/west/options.yaml')).colonnade;
}

describe('access from outside a Kubernetes cluster', () => {
  const stack = new AsyncDisposableStack();
  const open = (overrides: object) => openLocalSite(stack, { size: 'small', exchange: true, ...overrides });
  after(() => stack.disposeAsync());

  test('a master gets the address of a Service that keeps and checks its source', async () => {
    const site = await open({ outside: { bridge: { address: '198.51.100.1', port: 443, allow } } });
    assert.partialDeepStrictEqual(find(site, 'Service', 'bridge-outside'), {
      spec: {
        loadBalancerIP: '198.51.100.1',
        loadBalancerSourceRanges: allow,
        externalTrafficPolicy: 'Local',
        ports: [{ port: 443, targetPort: 6380 }],
      },
    });
    assert.partialDeepStrictEqual(find(site, 'NetworkPolicy', 'gateway'), {
      spec: { ingress: [{ from: [{ ipBlock: { cidr: allow[0] } }], ports: [{ port: 6380 }] }] },
    });
    assert.match(JSON.stringify(find(site, 'NetworkPolicy', 'redis')), /"gateway"/u);
    assert.partialDeepStrictEqual(await addWest(site), { host: '198.51.100.1', port: 443 });
  });

  test('adding a master restarts no Redis, and says if it can only connect from inside', async () => {
    const messages: string[] = [];
    const site = { ...(await open({})), print: (text: string) => void messages.push(text) };
    const before = find(site, 'StatefulSet', 'redis');
    await addWest(site);
    assert.deepEqual(find(site, 'StatefulSet', 'redis'), before);
    assert.match(messages.join('\n'), /west can only connect from inside the cluster/u);
    assert.equal(find(site, 'Deployment', 'gateway'), undefined);
  });

  test("the exchange's certificate has every name that clients use", async () => {
    const site = await open({ outside: { exchange: { address: 'events.example', allow } } });
    const issued = new X509Certificate(String(buildExchangeServerFiles(site, EXCHANGE)['tls.crt']));
    for (const name of ['events.example', 'localhost', 'exchange.pillars.svc.cluster.local'])
      assert.equal(issued.checkHost(name), name);
  });

  test("a certificate from the operator's own CA needs no new names", async () => {
    const site = await open({});
    const suppliedCertificate = ensureCertificate(site, `exchange-${EXCHANGE}`, [
      EXCHANGE,
      'exchange.pillars.svc',
      'pillars.example',
    ]);
    site.secrets.remove('ca.key');
    assert.equal(buildExchangeServerFiles(site, EXCHANGE)['tls.crt'], suppliedCertificate['tls.crt']);
  });
});
