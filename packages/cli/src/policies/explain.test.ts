import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatGenerationLines } from './explain.ts';

test('a changed lookup secret is not listed as a pillar that hooks hold back', () => {
  const format = (...waiting: string[]) => formatGenerationLines({ generation: { id: 'g', waiting } }).join();
  assert.equal(format('ntp'), 'on generation g; not accepted yet: ntp');
  assert.match(format('colonnade'), /^on generation g; lookups already get .*colonnade_secret/u);
  assert.match(format('colonnade', 'ntp'), /not accepted yet: ntp; lookups already get/u);
});

test("a team isn't told that nothing is pending while the waiting names are withheld", () => {
  const format = (withheld?: true) =>
    formatGenerationLines({ generation: { id: 'g', waiting: [], ...(withheld && { withheld }) } }).join();
  assert.equal(format(), 'on generation g; nothing pending');
  assert.match(format(true), /^on generation g; changes to pillars that are not shown/u);
});
