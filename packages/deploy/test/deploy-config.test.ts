import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { readDeployConfig } from '../src/deploy-config.ts';

test('names the mistakes in colonnade.yaml that are hard to see', async () => {
  await using dir = await tempDir('description');
  const file = path.join(dir.path, 'colonnade.yaml');
  const read = (text: string) => {
    writeFileSync(file, text);
    return readDeployConfig(file);
  };
  assert.throws(() => read('hosts: [a]\rexchange: true\r'), /ends with CR alone.*\(line 1\)/u);
  assert.throws(() => read('hosts: [a]\ninstances:\n\u00a0\u00a0pillar-api: 2\n'), /no-break.*\(line 3\)/u);
  assert.throws(() => read('hosts: [a]\ninstances:\n  pillar-api:\u00a02\n'), /no-break.*\(line 3\)/u);
  assert.throws(() => read('hosts:\n  - "a\n\n\nexchange: true\n'), /quote that is not closed.*\(line 2\)/u);
  assert.deepEqual(read('hosts: [a]\nsettings: {all: {RATIO: 0.4}}').settings, { all: { RATIO: '0.4' } });
  assert.deepEqual(read('# one\rhost\nhosts: [a]\n').hosts, ['a']);
});
