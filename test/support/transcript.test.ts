import assert from 'node:assert/strict';
import { test } from 'node:test';
import { matchesTranscript } from './transcript.ts';

test('times, IDs and column widths may differ from the page', () => {
  const expected = 'motd  2026-01-31T12:00:00.000Z  0198f2d4-0000-7000-8000-000000000001\n';
  assert.ok(
    matchesTranscript(expected, 'motd 2027-02-01T01:02:03.456Z 0199aaaa-1111-7222-8333-444444444444\n'),
  );
});

test('an ellipsis matches the rest of a line, or whole lines', () => {
  assert.ok(matchesTranscript('token …\n…\nend\n', 'token abc\none\ntwo\nend\n'));
  assert.ok(!matchesTranscript('token …\nend\n', 'token abc\none\nend\n'));
});

test('any other difference counts', () => {
  for (const output of ['workers 16\n', 'workers 8\nmore\n', 'more\nworkers 8\n', ''])
    assert.ok(!matchesTranscript('workers 8\n', output), output);
  assert.ok(!matchesTranscript('', 'a warning\n'));
  assert.ok(!matchesTranscript('a.c\n', 'abc\n'));
});
