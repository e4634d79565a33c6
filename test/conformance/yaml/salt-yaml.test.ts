import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import path from 'node:path';
import { text as collect } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { arbitraryValue } from '@colonnade/test-support/arbitrary-value';
import { getCaseCount, isSoakTest } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { ensureVenv, readRequirements, skipWithoutSalt } from '@colonnade/test-support/python';
import { seed } from '@colonnade/test-support/seed';
import { stringifyCanonical, ValueError, valueFromSaltYaml, valueToYaml } from '@colonnade/value';
import { fuzzedDocument, mergeDocument, scalarDocument } from './generate.ts';

const skip = await skipWithoutSalt();

const SCRIPT = path.join(import.meta.dirname, 'salt_yaml.py');
const REQUIREMENTS_DIR = path.join(import.meta.dirname, '..', '..', 'salt');

for (const version of isSoakTest ? ['3006', '3008'] : ['3008']) {
  describe(`valueFromSaltYaml and the loader of Salt ${version}, seed ${seed}`, { skip }, () => {
    test('scalars, as values, keys, items, aliases and in quotes', async () =>
      compare(version, await sample(scalarDocument, 6000)));
    test('documents with anchors, merge keys and colliding keys', async () =>
      compare(version, await sample(mergeDocument, 3000)));
    test('malformed YAML is never read as a different value', async () =>
      compareFuzzed(version, await sample(fuzzedDocument, 3000)));
    test('Salt reads values written here unchanged', async () => {
      const values = await sample(arbitraryValue(), 4000);
      const saltResults = await parseWithSalt(version, values.map(valueToYaml));
      for (const [index, value] of values.entries()) {
        assert.equal(
          saltResults[index],
          `value ${stringifyCanonical(value)}`,
          describeCase(valueToYaml(value)),
        );
      }
    });
  });
}

function sample<T>(arbitrary: fc.Arbitrary<T>, fullCount: number): Promise<T[]> {
  return fc.sample(arbitrary, { numRuns: getCaseCount(fullCount, 300), seed });
}

/** Asserts that both parsers return the same value, or that both reject the document. */
async function compare(version: string, documents: readonly string[]): Promise<void> {
  const saltResults = await parseWithSalt(version, documents);
  const counts = { value: 0, refused: 0 };
  for (const [index, document] of documents.entries()) {
    const actual = parseLocally(document);
    const expected = saltResults[index] ?? '';
    counts[actual.startsWith('value ') ? 'value' : 'refused'] += 1;
    // The README lists the flow collections that the two parsers treat differently.
    if (/in brackets/u.test(actual)) continue;
    if (expected.startsWith('value ')) assert.equal(actual, expected, describeCase(document));
    else assert.match(actual, /^refused /u, `${describeCase(document)}: Salt says ${expected}, we ${actual}`);
  }
  // The comparison proves nothing unless the generator produces both valid and invalid documents.
  assert.ok(
    counts.value > documents.length / 5 && counts.refused > documents.length / 50,
    JSON.stringify(counts),
  );
}

/** Asserts that the parsers agree whenever both accept a document. They need not accept the same malformed input. */
async function compareFuzzed(version: string, documents: readonly string[]): Promise<void> {
  const saltResults = await parseWithSalt(version, documents);
  let acceptedByBoth = 0;
  for (const [index, document] of documents.entries()) {
    const actual = parseLocally(document);
    const expected = saltResults[index] ?? '';
    if (expected === 'unfit cycle') assert.match(actual, /^refused /u, describeCase(document));
    if (!actual.startsWith('value ') || !expected.startsWith('value ')) continue;
    acceptedByBoth += 1;
    assert.equal(actual, expected, describeCase(document));
  }
  assert.ok(acceptedByBoth > documents.length / 20, `only ${acceptedByBoth} documents were read by both`);
}

function parseLocally(document: string): string {
  try {
    return `value ${stringifyCanonical(valueFromSaltYaml(document))}`;
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    assert.ok(error.line !== undefined && error.line >= 1, describeCase(document));
    return `refused ${error.message}`;
  }
}

async function parseWithSalt(version: string, documents: readonly string[]): Promise<string[]> {
  const python = await ensureVenv(
    `salt-${version}`,
    await readRequirements(path.join(REQUIREMENTS_DIR, `requirements-${version}.txt`)),
  );
  const child = spawn(python, ['-I', SCRIPT], { stdio: ['pipe', 'pipe', 'inherit'] });
  child.stdin.end(documents.map((document) => `${JSON.stringify(document)}\n`).join(''));
  const saltResults = (await collect(child.stdout)).split('\n');
  assert.equal(
    saltResults.length,
    documents.length + 1,
    `Salt answered ${saltResults.length - 1} of ${documents.length}`,
  );
  return saltResults;
}

function describeCase(document: string): string {
  return `seed ${seed}, ${JSON.stringify(document)}`;
}
