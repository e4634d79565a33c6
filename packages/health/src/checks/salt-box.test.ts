import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkExtraSaltBoxListeners } from './salt-box.ts';

const buildVitals = (salt_box_subscribers: number) => ({ salt_box_subscribers });

test('reports more subscribers than mergers', () => {
  const [finding] = checkExtraSaltBoxListeners([buildVitals(3), buildVitals(3), {}]);
  assert.match(finding?.problem?.detail ?? '', /3 subscribers but only 2 mergers/u);
});

test('accepts mergers that have a fault, an outdated count, or no count', () => {
  for (const vitals of [
    [buildVitals(2), { salt_box_fault: 'NOPERM' }],
    [buildVitals(3), buildVitals(2)],
    [{}],
  ])
    assert.deepEqual(checkExtraSaltBoxListeners(vitals), []);
});
