import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { arbitraryValue } from '@colonnade/test-support/arbitrary-value';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { fc } from '@colonnade/test-support/property';
import { seed } from '@colonnade/test-support/seed';
import { parseValue, stringifyCanonical, toCanonicalBytes, valuesEqual } from '@colonnade/value';

const skip = skipWithoutPrograms('python3');

const SCRIPT = fileURLToPath(new URL('json_dumps.py', import.meta.url));
const COUNT = getCaseCount(12_000);

describe(`canonical JSON and Python's json.dumps, seed ${seed}`, { skip }, () => {
  test(`${COUNT} values written here come back from Python as the same bytes`, async () => {
    const values = await fc.sample(arbitraryValue(), { numRuns: COUNT, seed });
    const ourLines = values.map((value) => Buffer.from(toCanonicalBytes(value)));
    const python = splitLines(runPython(['rewrite'], joinLines(ourLines)));
    assert.equal(python.length, COUNT, withSeedHint('lines from Python'));
    for (const [index, line] of python.entries()) {
      assertSameBytes(line, ourLines[index] as Buffer, index);
      assert.ok(valuesEqual(parseValue(line), values[index] ?? null), withSeedHint(`value ${index}`));
    }
  });

  test(`${COUNT} values written by Python, in any notation, produce the same bytes as json.dumps`, () => {
    const lines = splitLines(runPython(['generate', String(seed), String(COUNT)]));
    assert.equal(lines.length, 2 * COUNT, withSeedHint('lines from Python'));
    for (let index = 0; index < COUNT; index++) {
      const notation = lines[2 * index] as Buffer;
      const expected = lines[2 * index + 1] as Buffer;
      assertSameBytes(Buffer.from(toCanonicalBytes(parseValue(notation))), expected, index);
      assert.equal(
        stringifyCanonical(parseValue(expected)),
        expected.toString('utf8'),
        withSeedHint(`value ${index}`),
      );
    }
  });

  test('every power of two and of ten is written as Python writes it', () => {
    const floats: number[] = [];
    for (let exponent = -1074; exponent <= 1023; exponent++) floats.push(2 ** exponent, -(2 ** exponent));
    for (let exponent = -323; exponent <= 308; exponent++) {
      floats.push(
        Number(`1e${exponent}`),
        Number(`1.7e${exponent}`),
        Number(`-9.999999999999999e${exponent - 1}`),
      );
    }
    const text = toCanonicalBytes(floats);
    assertSameBytes(
      runPython(['rewrite'], joinLines([Buffer.from(text)])).subarray(0, -1),
      Buffer.from(text),
      0,
    );
  });
});

function runPython(args: string[], input?: Buffer): Buffer {
  // -I isolates Python from environment variables and the working directory.
  const result = spawnSync('python3', ['-I', SCRIPT, ...args], { input, maxBuffer: 2 ** 28 });
  assert.ifError(result.error);
  assert.equal(result.status, 0, withSeedHint(`python3: ${result.stderr.toString('utf8')}`));
  return result.stdout;
}

function joinLines(lines: Buffer[]): Buffer {
  return Buffer.concat(lines.flatMap((line) => [line, Buffer.from('\n')]));
}

// Split on bytes, so that U+2028 and U+0085 in a string do not end a line.
function splitLines(output: Buffer): Buffer[] {
  const lines: Buffer[] = [];
  for (let start = 0; start < output.length;) {
    const end = output.indexOf(0x0a, start);
    lines.push(output.subarray(start, end));
    start = end + 1;
  }
  return lines;
}

function assertSameBytes(actual: Buffer, expected: Buffer, index: number): void {
  if (actual.equals(expected)) return;
  assert.equal(actual.toString('utf8'), expected.toString('utf8'), withSeedHint(`value ${index}`));
}

function withSeedHint(title: string): string {
  return `${title} (repeat with COLONNADE_TEST_SEED=${seed})`;
}
