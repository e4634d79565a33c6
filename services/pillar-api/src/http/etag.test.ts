import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { buildEtag, checkIfMatch, parsePreconditions } from './etag.ts';

const hasCode = (expected: string) => (error: unknown) =>
  error instanceof ColonnadeError && error.code === expected;

test('an ETag distinguishes record, estate incarnation and tick, whatever characters the ID contains', () => {
  const tags = [
    buildEtag('a', '11111111-x', 1),
    buildEtag('a', '22222222-x', 1),
    buildEtag('a', '11111111-x', 2),
  ];
  assert.equal(new Set(tags).size, 3);
  assert.equal(buildEtag('ж "1", x', '11111111-x', 7), '"%D0%B6%20%221%22%2C%20x.11111111.7"');
});

test('If-Match accepts lists and *, and uses strong comparison', () => {
  const tag = buildEtag('a', '11111111', 1);
  for (const header of [tag, '*', `"other", ${tag}`, ` ${tag} `, `W/"x",${tag}`]) {
    checkIfMatch(parsePreconditions(header, undefined), tag);
  }
  for (const header of ['"other"', `W/${tag}`, tag.toUpperCase()]) {
    assert.throws(
      () => checkIfMatch(parsePreconditions(header, undefined), tag),
      hasCode('precondition_failed'),
    );
  }
  assert.throws(
    () => checkIfMatch(parsePreconditions(undefined, undefined), tag),
    hasCode('precondition_required'),
  );
});

test('malformed headers are refused', () => {
  for (const header of ['', 'x', '"x', '"x" "y"', '"x",', 'w/"x"', '*, "x"', '"\u0001"']) {
    assert.throws(() => parsePreconditions(header, undefined), hasCode('bad_request'), header);
  }
  assert.throws(() => parsePreconditions(undefined, '"x"'), hasCode('bad_request'));
  assert.deepEqual(parsePreconditions(undefined, ' * '), { ifMatch: undefined, ifNoneMatch: '*' });
});
