import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findLikelySecrets } from '@colonnade/contracts';
import { valueToOutline } from '@colonnade/value/outline';
import { samplePillars } from './estate.ts';

test('the guess accepts every plain value of the sample estate, and would catch its secrets', () => {
  for (const pillar of samplePillars) {
    const outline = 'outline' in pillar ? pillar.outline : valueToOutline(pillar.value);
    assert.equal(findLikelySecrets([pillar.name], outline).length > 0, 'is_secret' in pillar, pillar.name);
  }
});
