import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { createTestCa } from '@colonnade/test-support/pki';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import { buildNodeCaBundle, type CaRetentionInput, canDropOldCas, getOldCaDropTimeMs } from './rollout.ts';

const skip = skipWithoutPrograms('openssl');

describe("a node's CA bundle", { skip }, () => {
  let dir: TempDir;
  let older = '';
  let newer = '';
  before(async () => {
    dir = await tempDir('trust');
    older = `${createTestCa(dir.path, 'older').cert.trim()}\n`;
    newer = `${createTestCa(dir.path, 'newer').cert.trim()}\n`;
  });
  after(() => dir[Symbol.asyncDispose]());

  const buildFacts = (overrides: Partial<CaRetentionInput> = {}): CaRetentionInput => ({
    source: newer,
    servedSinceMs: undefined,
    dropAfterMs: 1000,
    nowMs: 5000,
    ...overrides,
  });

  test('holds both CAs at first, and only the new one after it has been served long enough', () => {
    assert.equal(buildNodeCaBundle(buildFacts(), older).text, newer + older);
    assert.equal(buildNodeCaBundle(buildFacts({ servedSinceMs: 4500 }), newer + older).text, newer + older);
    assert.equal(buildNodeCaBundle(buildFacts({ servedSinceMs: 4000 }), newer + older).text, newer);
    assert.equal(buildNodeCaBundle(buildFacts(), '').text, newer);
  });

  test('is left unchanged if it already holds the new CA', () => {
    const text = `# by hand\n${older}${newer}`;
    assert.equal(buildNodeCaBundle(buildFacts(), text).text, text);
  });

  test('drops the old CA at a predictable time', () => {
    assert.equal(getOldCaDropTimeMs(buildFacts()), undefined);
    assert.equal(getOldCaDropTimeMs(buildFacts({ servedSinceMs: 4500 })), 5500);
    assert.equal(getOldCaDropTimeMs(buildFacts({ servedSinceMs: 4000 })), undefined);
    assert.equal(canDropOldCas(buildFacts({ servedSinceMs: 4000 })), true);
  });
});
