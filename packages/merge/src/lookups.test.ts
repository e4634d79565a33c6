import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import { resolveLookup } from './lookups.ts';

function buildSecret(pid: string, name: string, refersTo?: string): PillarRecord {
  const value = refersTo === undefined ? 'text' : { '!secret-ref': `colonnade_secret/${refersTo}` };
  const stored = joinOutline({}, { value, hidden: true });
  return { pid, name: `colonnade_secret/${name}`, value: stored, isSecret: true } as PillarRecord;
}

function lookUp(scopes: PillarRecord[][], name: string, env?: string): string {
  const result = resolveLookup({ name, env }, scopes, ['stage', 'qa']);
  if (result.kind !== 'found') return result.kind;
  return [...result.merged.values()].map(({ winner }) => winner.pid).join(' ');
}

const SECRETS = [buildSecret('P', 'pay'), buildSecret('S', 'pay;env=stage'), buildSecret('M', 'mail')];

test('an environment gets its own value, or else the shared one', () => {
  assert.deepEqual(
    ['base', 'stage', 'qa'].map((env) => lookUp([SECRETS], 'pay', env)),
    ['P', 'S', 'P'],
  );
  const onlyStage = [[buildSecret('S', 'pay;env=stage')]];
  assert.equal(lookUp(onlyStage, 'pay', 'stage'), 'S');
  assert.equal(lookUp(onlyStage, 'pay', 'base'), 'unknown_secret');
});

test('only a name without values for environments is served to an unknown one', () => {
  for (const env of ['feature', undefined]) {
    assert.equal(lookUp([SECRETS], 'pay', env), 'unknown_env');
    assert.equal(lookUp([SECRETS], 'mail', env), 'M');
  }
  assert.equal(lookUp([[buildSecret('F', 'pay;env=feature')]], 'pay', 'feature'), 'unknown_env');
});

test("a tree can't name an environment's value itself", () => {
  assert.equal(lookUp([SECRETS], 'pay;env=stage', 'base'), 'unknown_secret');
});

test("a narrower scope's shared value overrides a wider scope's value for the environment", () => {
  assert.equal(lookUp([SECRETS, [buildSecret('own', 'pay')]], 'pay', 'stage'), 'own');
  assert.equal(lookUp([SECRETS, [buildSecret('own', 'pay;env=qa')]], 'pay', 'stage'), 'S');
});

test('a reference follows the environment of the lookup', () => {
  const scope = [...SECRETS, buildSecret('U', 'url', 'pay'), buildSecret('Q', 'pay;env=qa', 'pay;env=stage')];
  assert.deepEqual(
    ['base', 'stage', 'qa', 'feature'].map((env) => lookUp([scope], 'url', env)),
    ['U P', 'U S', 'U Q S', 'unknown_env'],
  );
});

test('an overridden reference does not tie a name to an environment', () => {
  const scopes = [[...SECRETS, buildSecret('U', 'url', 'pay')], [buildSecret('own', 'url')]];
  assert.equal(lookUp(scopes, 'url', 'feature'), 'own');
});
