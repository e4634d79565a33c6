import assert from 'node:assert/strict';
import { test } from 'node:test';
import { computeStatus, type ReconcileResult } from './compute-status.ts';
import { checkValidityGap } from './confirmation.ts';
import { withRemedy } from './remedies.ts';
import type { SourceProblem } from './rules/certificates.ts';
import type { SyncResult } from './secrets/sync.ts';
import type { TlsSource } from './source.ts';
import type { IngressTls } from './spec.ts';

const counts = { updated: 0, unchanged: 1, created: 0, missing: 0, failed: 0, contested: 0, conflict: 0 };

/** Returns the result of a pass that synced every Secret. */
function buildPassResult(
  warnings: readonly SourceProblem[],
  nonTlsTargets: SyncResult['nonTlsTargets'],
  outdatedCa: string[] = [],
): ReconcileResult {
  const facts = {
    notAfterMs: Date.now() + 90 * 86_400_000,
    stages: { warnAtMs: Date.now() + 69 * 86_400_000 },
    leafFingerprint: 'a',
    warnings,
  };
  const secrets = { counts, failures: [], written: [], retryAtMs: undefined, nonTlsTargets, outdatedCa };
  return { source: { ok: true, source: { facts } as unknown as TlsSource }, secrets };
}

test('a source that only some clients or controllers accept is Ready, and Degraded gives the fix', () => {
  for (const [passResult, reason] of [
    [buildPassResult([], []), 'AsExpected'],
    [
      buildPassResult([{ check: 'chain', reason: 'tls.crt may be missing an intermediate' }], []),
      'ChainIncomplete',
    ],
    [buildPassResult([{ check: 'encoding', reason: 'Go programs cannot parse it' }], []), 'ChainMalformed'],
    [
      buildPassResult([{ check: 'dates', reason: 'certificate 1 of the CA bundle expired' }], []),
      'CABundleExpired',
    ],
    [buildPassResult([], [{ namespace: 'team', type: 'Opaque' }]), 'OtherSecretType'],
    [buildPassResult([], [], ['team']), 'TargetCAOutdated'],
  ] as const) {
    const { Ready, Degraded } = computeStatus({}, passResult).verdicts;
    assert.deepEqual([Ready.status, Degraded.reason], ['True', reason]);
    assert.equal(Degraded.status, reason === 'AsExpected' ? 'False' : 'True');
  }
});

test('the remedy for an incomplete chain is to store the corrected files, not to renew', () => {
  const { verdicts } = computeStatus({}, buildPassResult([{ check: 'chain', reason: 'append it' }], []));
  const spec = { sourceSecretRef: { namespace: 'ingress', name: 'tls' } };
  const ingress = { metadata: { name: 'common' }, spec } as unknown as IngressTls;
  assert.match(
    withRemedy(verdicts, ingress, 'colonnade').Degraded.message ?? '',
    /^append it\. Then update the source: kubectl -n ingress create secret .* kubectl replace -f -$/u,
  );
});

test('targets are counted for the current source', () => {
  const cleanPass = buildPassResult([], []);
  const written = { ...counts, updated: 1, unchanged: 0 };
  const buildStatus = (fingerprint: string) => ({ source: { fingerprint, notAfter: '' }, targets: written });
  assert.deepEqual(computeStatus(buildStatus('a'), cleanPass).fields.targets, written);
  assert.deepEqual(computeStatus(buildStatus('earlier'), cleanPass).fields.targets, counts);
  const { secrets: _, ...stopped } = cleanPass;
  assert.equal(computeStatus(buildStatus('earlier'), stopped).fields.targets?.updated, 0);
  const source = { ok: false, reason: 'SourceUnconfirmed', message: '' } as const;
  assert.equal(computeStatus(buildStatus('a'), { source }).fields.targets?.updated, 0);
});

test('a source that becomes valid after the current certificate expires needs an operator', () => {
  const early = { ok: false, reason: 'SourceNotYetValid', message: 'dates', validAtMs: 60_000 } as const;
  const computeVerdicts = (...expiries: number[]) =>
    computeStatus(
      {},
      {
        source: checkValidityGap(
          early,
          expiries.map((notAfterMs) => ({ notAfterMs })),
        ),
      },
    ).verdicts;
  assert.deepEqual(computeVerdicts(90_000, 5000).Degraded, {
    status: 'True',
    reason: 'SourceNotYetValid',
    message: 'dates. The current certificate expires before that, at 1970-01-01T00:00:05.000Z',
  });
  for (const { Ready, Degraded } of [computeVerdicts(), computeVerdicts(59_000), computeVerdicts(90_000)]) {
    assert.equal(Degraded.status, 'False');
    assert.match(Ready.message ?? '', /No action is needed/u);
  }
});

test('an invalid source needs an operator, but one that is not valid yet does not', () => {
  const source = { ok: false, reason: 'SourceInvalid', message: '' } as const;
  const early = { ...source, reason: 'SourceNotYetValid', validAtMs: Date.now() + 20_000 };
  const { Ready, Degraded } = computeStatus({}, { source: early }).verdicts;
  assert.deepEqual([Ready.reason, Degraded.status], ['SourceNotYetValid', 'False']);
  assert.equal(computeStatus({}, { source }).verdicts.Degraded.status, 'True');
});
