import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readDeclaredEvents } from './event-filter.ts';
import { splitHookHeaderLines } from './timeouts.ts';

const read = (text: string, folder = 'external-event') =>
  readDeclaredEvents(splitHookHeaderLines(Buffer.from(text)), folder);

test('reads patterns from several comments, with a BOM, CRLF or quotes', () => {
  const { events } = read('\uFEFF# HOOK_EVENTS=a:b, c:*\r\n// HOOK_EVENTS = "*:d.* e:f"\r\n');
  assert.deepEqual(events, ['a:b', 'c:*', '*:d.*', 'e:f']);
});

test("a script's own variables are not directives", () => {
  assert.deepEqual(read('HOOK_EVENTS=a:b\n# WEBHOOK_EVENTS=a:b\n'), { faults: [] });
});

test('a mistake is reported, and filters out no event', () => {
  for (const [{ events, faults }, reason] of [
    [read('# HOOK_EVENTS=a:b pillar.*'), /SERVICE:TYPE/u],
    [read('# HOOK_EVENTS='), /SERVICE:TYPE/u],
    [read(`# HOOK_EVENTS=a:b\n# HOOK_EVENTS=${'c:d '.repeat(300)}`), /first 1,000/u],
    [read('# HOOK_EVENTS=a:b', 'node-pre-deletion'), /only in external-event/u],
  ] as const) {
    assert.equal(events, undefined);
    assert.match(faults.join(), reason);
  }
});

test('a misspelled directive is reported, and filters out no event', () => {
  for (const start of ['HOOK_EVENT =', 'HOOKS_EVENTS=', 'HOOK_EVENTS:', 'hook-events =', 'HOOK_EVENTS']) {
    const { events, faults } = read(`# HOOK_EVENTS = a:b\n# ${start} c:d\n`);
    assert.equal(events, undefined, start);
    assert.match(faults.join(), /"HOOK_EVENTS ="/u);
  }
  assert.deepEqual(read('# HOOK_EVENTS names the events\n# HOOK_EVENTS = a:b').events, ['a:b']);
});
