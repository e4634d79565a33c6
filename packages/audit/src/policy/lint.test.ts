import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lintPolicy } from './lint.ts';
import { loadPolicy } from './load.ts';

const lint = (...rules: object[]) =>
  lintPolicy(
    loadPolicy(JSON.stringify({ apiVersion: 'audit.k8s.io/v1', rules }), { strict: true }).policy,
  ).join('\n');

test('warns about a rule that is shadowed by a broader one', () => {
  const wide = { level: 'None', verbs: ['get', 'list'] };
  const narrow = { level: 'Metadata', verbs: ['get'], namespaces: ['shop'] };
  assert.match(lint(wide, narrow), /^rules\[1\] never applies: rules\[0\]/u);
  assert.equal(lint(narrow, wide, { level: 'Metadata' }), '');
});

test('warns about a rule that records the bodies of Secrets', () => {
  assert.match(lint({ level: 'Request', namespaces: ['shop'] }), /^rules\[0\] .* contents of Secrets/u);
  assert.equal(lint({ level: 'Request', verbs: ['get'] }), '');
  assert.equal(
    lint({ level: 'Metadata', resources: [{ resources: ['secrets'] }] }, { level: 'RequestResponse' }),
    '',
  );
});
