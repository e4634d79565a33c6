import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import path from 'node:path';
import { text as collect } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { canonicalText, ValueError, valueFromSaltYaml, valueToYaml } from '@colonnade/value';
import { arbitraryValue } from '@colonnade/value/testing';
import { generatedCases, isSoakTest } from '../../support/generated-cases.ts';
import { fc } from '../../support/property.ts';
import { ensureVenv, readRequirements, skipWithoutSalt } from '../../support/python.ts';
import { seed } from '../../support/seed.ts';
import { mergeDocument, roughDocument, scalarDocument } from './generate.ts';

const skip = await skipWithoutSalt();

const SCRIPT = path.join(import.meta.dirname, 'salt_yaml.py');
const REQUIREMENTS = path.join(import.meta.dirname, '..', '..', 'salt');

for (const version of isSoakTest ? ['3006', '3008'] : ['3008']) {
  describe(`valueFromSaltYaml and the loader of Salt ${version}, seed ${seed}`, { skip }, () => {
    test('scalars, as values, keys, items, aliases and in quotes', () =>
      compare(version, sample(scalarDocument, 6000)));
    test('documents with anchors, merge keys and colliding keys', () =>
      compare(version, sample(mergeDocument, 3000)));
    test('malformed YAML is never read as a different value', () =>
      compareRough(version, sample(roughDocument, 3000)));
    test('Salt reads values written here unchanged', async () => {
      const values = sample(arbitraryValue(), 4000);
      const answers = await askSalt(version, values.map(valueToYaml));
      for (const [index, value] of values.entries()) {
        assert.equal(answers[index], `value ${canonicalText(value)}`, named(valueToYaml(value)));
      }
    });
  });
}

function sample<T>(arbitrary: fc.Arbitrary<T>, all: number): T[] {
  return fc.sample(arbitrary, { numRuns: generatedCases(all, 300), seed });
}

/** Asserts that both parsers return the same value, or that both reject the document. */
async function compare(version: string, documents: readonly string[]): Promise<void> {
  const answers = await askSalt(version, documents);
  const told = { value: 0, refused: 0 };
  for (const [index, document] of documents.entries()) {
    const ours = read(document);
    const salts = answers[index] ?? '';
    told[ours.startsWith('value ') ? 'value' : 'refused'] += 1;
    // The README lists the flow collections that the two parsers treat differently.
    if (/in brackets/u.test(ours)) continue;
    if (salts.startsWith('value ')) assert.equal(ours, salts, named(document));
    else assert.match(ours, /^refused /u, `${named(document)}: Salt says ${salts}, we ${ours}`);
  }
  // The comparison proves nothing unless the generator produces both valid and invalid documents.
  assert.ok(told.value > documents.length / 5 && told.refused > documents.length / 50, JSON.stringify(told));
}

/** Asserts that the parsers agree whenever both accept a document. They need not accept the same malformed input. */
async function compareRough(version: string, documents: readonly string[]): Promise<void> {
  const answers = await askSalt(version, documents);
  let both = 0;
  for (const [index, document] of documents.entries()) {
    const ours = read(document);
    const salts = answers[index] ?? '';
    if (salts === 'unfit cycle') assert.match(ours, /^refused /u, named(document));
    if (!ours.startsWith('value ') || !salts.startsWith('value ')) continue;
    both += 1;
    assert.equal(ours, salts, named(document));
  }
  assert.ok(both > documents.length / 20, `only ${both} documents were read by both`);
}

function read(document: string): string {
  try {
    return `value ${canonicalText(valueFromSaltYaml(document))}`;
  } catch (thrown) {
    if (!(thrown instanceof ValueError)) throw thrown;
    assert.ok(thrown.line !== undefined && thrown.line >= 1, named(document));
    return `refused ${thrown.message}`;
  }
}

async function askSalt(version: string, documents: readonly string[]): Promise<string[]> {
  const python = await ensureVenv(
    `salt-${version}`,
    await readRequirements(path.join(REQUIREMENTS, `requirements-${version}.txt`)),
  );
  const child = spawn(python, ['-I', SCRIPT], { stdio: ['pipe', 'pipe', 'inherit'] });
  child.stdin.end(documents.map((document) => `${JSON.stringify(document)}\n`).join(''));
  const answers = (await collect(child.stdout)).split('\n');
  assert.equal(
    answers.length,
    documents.length + 1,
    `Salt answered ${answers.length - 1} of ${documents.length}`,
  );
  return answers;
}

function named(document: string): string {
  return `seed ${seed}, ${JSON.stringify(document)}`;
}
