import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { isNodeInProgress } from './nodes/status-rows.ts';
import { createSourceOrSpecChangeDetector, hasLeftoverNodeWork } from './reconcile-pass.ts';
import { type Allowlist, type IngressTls, parseSpec } from './spec.ts';
import type { NodeStatus } from './status.ts';

const ALLOWED: Allowlist = {
  sourceNamespaces: ['ingress'],
  pathPrefixes: ['/etc/kubernetes/'],
  nodeAddresses: { check: () => true },
};
const ssh = { keySecretRef: { name: 'k' }, knownHostsSecretRef: { name: 'h' } };
const buildIngress = (apiServerOIDC: object, generation = 1, overrides: object = {}): IngressTls => ({
  metadata: { name: 'common', uid: 'u', resourceVersion: '1', generation },
  spec: {
    sourceSecretRef: { namespace: 'ingress', name: 'tls' },
    namespaces: ['*'],
    apiServerOIDC,
    ...overrides,
  },
});
const buildRow = (startedAt?: string, finishedAt?: string): NodeStatus => ({
  name: 'n',
  address: 'a',
  phase: 'Unreachable',
  ...(startedAt === undefined ? {} : { startedAt }),
  ...(finishedAt === undefined ? {} : { finishedAt }),
});
const EARLIER = '2026-01-01T00:00:00Z';
const LATER = '2026-01-01T00:00:01Z';

describe('work in progress', () => {
  test('is detected from its timestamps, regardless of the phase', () => {
    assert.deepEqual(
      [
        buildRow(),
        buildRow(EARLIER),
        buildRow(LATER, EARLIER),
        buildRow(EARLIER, LATER),
        buildRow(EARLIER, EARLIER),
      ].map(isNodeInProgress),
      [false, true, true, false, false],
    );
  });

  test('is finished after apiServerOIDC is disabled, if the nodes are still accessible', () => {
    const hasLeftover = (oidc: object, nodes = [buildRow(EARLIER)]) =>
      hasLeftoverNodeWork(parseSpec(buildIngress(oidc)), { nodes }, ALLOWED);
    assert.equal(hasLeftover({ ssh }), true);
    assert.equal(hasLeftover({ ssh }, [buildRow(EARLIER, LATER)]), false);
    assert.equal(hasLeftover({ ssh, enabled: true }), false, 'then it is no leftover');
    assert.equal(hasLeftover({}), false);
    assert.equal(hasLeftover({ ssh, destCAPath: '/etc/passwd' }), false);
  });

  test('is superseded by a new source, or by a new spec that still gives access to the nodes', () => {
    const first = buildIngress({ ssh, enabled: true });
    const spec = parseSpec(first);
    let latest: IngressTls | undefined = first;
    let version = '1';
    const watches = {
      watchSecrets: () => ({ get: () => ({ resourceVersion: version }) }),
      ingresses: { get: () => latest },
    } as never;
    const isOutdated = createSourceOrSpecChangeDetector(first, spec, { watches, allowed: ALLOWED });
    assert.equal(isOutdated(), false);
    version = '2';
    assert.equal(isOutdated(), true);
    version = '1';
    for (const [next, expected] of [
      [buildIngress({ ssh, enabled: true }, 2), true],
      [buildIngress({ ssh }, 2), true],
      [buildIngress({}, 2), false],
      [buildIngress({ ssh, enabled: true, destCAPath: '/etc/passwd' }, 2), false],
      [buildIngress({ ssh, enabled: true }, 2, { namespaces: [] }), false],
      [undefined, false],
    ] as const) {
      latest = next;
      assert.equal(isOutdated(), expected, JSON.stringify(next));
    }
  });
});
