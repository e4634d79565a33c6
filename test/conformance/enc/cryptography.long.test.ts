import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { createSecretKey, randomBytes } from 'node:crypto';
import { before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import {
  ColonnadeError,
  collectionTarget,
  type DecryptContext,
  encodeTree,
  minionTarget,
  pillarAad,
  type ResolvedTarget,
  rootTarget,
  taskEnv,
  taskTemplateEnv,
  zEnc,
} from '@colonnade/contracts';
import { createFixedKeys, openValue, sealValue } from '@colonnade/keyring';
import { arbitraryValue } from '@colonnade/test-support/arbitrary-value';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { ensureVenv } from '@colonnade/test-support/python';
import { seed } from '@colonnade/test-support/seed';
import { parseValue, stringifyCanonical, type Value, type ValueObject } from '@colonnade/value';

const SCRIPT = fileURLToPath(new URL('enc.py', import.meta.url));
const COUNT = getCaseCount(10_000);
const KID = 'core-kek-v1';

const key = randomBytes(32);
const keys = createFixedKeys({ kid: KID, key: createSecretKey(key) });

let python: string;
before(async () => {
  python = await ensureVenv('cryptography', ['cryptography==51.0.1']);
});

describe(`$enc and Python's cryptography, seed ${seed}`, async () => {
  const values = await fc.sample(arbitraryValue(), { numRuns: COUNT, seed });
  const contexts = await fc.sample(arbitraryContext(), { numRuns: COUNT, seed });

  test(`${COUNT} values encrypted by Python decrypt here`, () => {
    const sealed = runPython('seal', (index) => ({
      context: contexts[index] as DecryptContext,
      value: values[index] as Value,
    }));
    for (const [index, line] of sealed.entries()) {
      const opened = openValue(keys, buildAad(contexts[index] as DecryptContext), parseValue(line));
      assert.equal(stringifyCanonical(opened), stringifyCanonical(values[index] as Value), `value ${index}`);
    }
  });

  test(`${COUNT} values encrypted here decrypt in Python, byte for byte`, () => {
    const opened = runPython('open', (index) => ({
      context: contexts[index] as DecryptContext,
      enc: sealLocally(index),
    }));
    for (const [index, line] of opened.entries())
      assert.equal(line, stringifyCanonical(values[index] as Value), `value ${index}`);
  });

  test('both reject a value that is bound to another context or was tampered with', () => {
    const changed = runPython('open', (index) => corruptOnePart(index, sealLocally(index)), 400);
    assert.deepEqual(new Set(changed), new Set(['!InvalidTag']));
    for (let index = 0; index < 400; index += 1) {
      const { context, enc } = corruptOnePart(index, sealLocally(index));
      assert.throws(
        () => openValue(keys, buildAad(context), enc),
        (error) => error instanceof ColonnadeError && error.code === 'decrypt_failed',
      );
    }
  });

  function sealLocally(index: number): Value {
    return encodeTree(
      zEnc,
      sealValue(keys, buildAad(contexts[index] as DecryptContext), values[index] as Value),
    );
  }

  /** Alters one part of an encrypted value or its context. */
  function corruptOnePart(index: number, enc: Value): { context: DecryptContext; enc: Value } {
    const context = contexts[index] as DecryptContext;
    const fields = ['nonce_b64', 'ct_b64', 'dek_wrap_nonce_b64', 'dek_wrapped_b64'] as const;
    const field = fields[index % 5];
    if (field === undefined) return { context: { ...context, name: `${context.name}x` }, enc };
    const inner = (enc as ValueObject).$enc as ValueObject;
    const bytes = Buffer.from(inner[field] as string, 'base64');
    const byteIndex = index % bytes.length;
    bytes[byteIndex] = (bytes[byteIndex] as number) ^ (1 << (index % 8));
    return { context, enc: { $enc: { ...inner, [field]: bytes.toString('base64') } } };
  }
});

function buildAad(context: DecryptContext): string {
  return pillarAad({
    tgtType: context.tgt_type,
    tgtId: context.tgt_id,
    pillarenv: context.pillarenv,
    name: context.name,
  });
}

/** Generates every kind of target, with IDs and names in any writing system. */
function arbitraryContext(): fc.Arbitrary<DecryptContext> {
  const id = fc
    .string({ unit: 'grapheme', minLength: 1, maxLength: 12 })
    .map((text) => text.replace(/[:;,/\\\s]/gu, '_'));
  const target: fc.Arbitrary<ResolvedTarget> = fc.oneof(
    fc.constant(rootTarget),
    fc.tuple(id, id).map(([minion, master]) => minionTarget(minion, master)),
    fc.tuple(id, id).map(([collection, owner]) => collectionTarget(collection, owner)),
    id.map((tgtId) => ({ tgtType: 'task', tgtId, pillarenv: taskEnv(tgtId) }) as const),
    fc
      .tuple(id, id)
      .map(
        ([tgtId, sub]) => ({ tgtType: 'task_tpl', tgtId, pillarenv: taskTemplateEnv(tgtId, sub) }) as const,
      ),
  );
  const name = fc.string({ unit: 'grapheme', minLength: 1, maxLength: 30 });
  return fc.tuple(target, name).map(([resolvedTarget, pillarName]) => ({
    tgt_type: resolvedTarget.tgtType,
    tgt_id: resolvedTarget.tgtId,
    pillarenv: resolvedTarget.pillarenv,
    name: pillarName,
  }));
}

function runPython(mode: 'seal' | 'open', message: (index: number) => ValueObject, count = COUNT): string[] {
  const input = Array.from({ length: count }, (_, index) => `${stringifyCanonical(message(index))}\n`).join(
    '',
  );
  // -I isolates Python from environment variables and the working directory.
  const result = spawnSync(python, ['-I', SCRIPT, mode, key.toString('base64'), KID], {
    input,
    maxBuffer: 2 ** 28,
  });
  assert.ifError(result.error);
  assert.equal(result.status, 0, result.stderr.toString('utf8'));
  const lines = result.stdout.toString('utf8').split('\n').slice(0, -1);
  assert.equal(lines.length, count);
  return lines;
}
