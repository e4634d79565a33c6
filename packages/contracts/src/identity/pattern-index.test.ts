import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createPatternIndex } from './pattern-index.ts';
import { canPatternsOverlap } from './team-ownership.ts';

function indexAll(patterns: readonly string[]) {
  const index = createPatternIndex<string>();
  for (const pattern of patterns) index.add(pattern, pattern);
  return index;
}

test('the candidates include every overlapping pattern, in order', () => {
  const words = ['', 'a', 'b', 'ab', 'ba', 'aba'];
  const patterns = [...words, ...words.flatMap((start) => words.map((end) => `${start}*${end}`))];
  const index = indexAll(patterns);
  for (const pattern of patterns) {
    const overlaps = (other: string) => canPatternsOverlap(pattern, other);
    assert.deepEqual(index.listCandidates(pattern).filter(overlaps), patterns.filter(overlaps), pattern);
  }
});

test('patterns that differ at either end are not compared', () => {
  for (const shape of ['web-N-*', '*.N.example', 'web-N.example']) {
    const index = indexAll(Array.from({ length: 100 }, (_, n) => shape.replace('N', String(n))));
    const pattern = shape.replace('N', '7');
    assert.deepEqual(index.listCandidates(pattern), [pattern]);
  }
});
