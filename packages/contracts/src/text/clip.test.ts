import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clipText } from './clip.ts';

test('a clipped string is within the limit and well formed, wherever it is cut', () => {
  for (let max = 1; max < 12; max += 1) {
    const clipped = clipText('a😀b😀c😀d', max);
    assert.ok(clipped.length <= max, `${max}`);
    assert.ok(clipped.isWellFormed());
  }
  assert.equal(clipText('short', 10), 'short');
  assert.ok(clipText('\ud800', 10).isWellFormed());
});
