import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseOptionalSeconds, parseTimeOption } from '../src/terminal/option-values.ts';
import { runWithStub, type StubResponses } from './stub-api.ts';

const RESPONSES: StubResponses = {
  'POST /pillars': { body: {} },
  'POST /tokens': { body: {} },
  'POST /masters/salt/tokens': { body: {} },
  'POST /pillars/search': { body: { items: [], next_cursor: null } },
};
const run = (args: readonly string[], responses = RESPONSES) => runWithStub(args, responses);

test('a string does not need JSON quotes', async () => {
  for (const [input, stored] of [
    ['evening', '"evening"'],
    ['Europe/Berlin', '"Europe/Berlin"'],
    ['yes', '"yes"'],
    ['10.0.0.1', '"10.0.0.1"'],
    ['42', '42'],
    ['true', 'true'],
    ['"42"', '"42"'],
    ['{"a":1.0}', '{"a":1.0}'],
  ] as const) {
    const { changes } = await run(['pillar', 'create', 'x', '--root', '--value', input]);
    assert.ok(changes[0]?.endsWith(`"value":${stored}}`), `${input}: ${changes[0]}`);
  }
  for (const invalidValue of ['{"a":', '["a"', '"a', '', '1e999', 'caf\uFFFD']) {
    const { error, changes } = await run(['pillar', 'create', 'x', '--root', '--value', invalidValue]);
    assert.equal((error as { code?: unknown }).code, 'value_invalid', invalidValue);
    assert.deepEqual(changes, []);
  }
});

test('a lifetime is a number of seconds or a span', async () => {
  for (const [input, seconds] of [
    ['8h', 28_800],
    ['90m', 5400],
    ['7d', 604_800],
    ['86400', 86_400],
  ] as const) {
    const token = await run(['token', 'create', 'ann', '--role', 'viewer', '--expires-in', input]);
    assert.match(token.changes[0] ?? '', new RegExp(`"expires_in_s":${seconds}\\b`, 'u'));
    const master = await run(['master', 'token', 'create', 'salt', '--token-lifetime', input]);
    assert.match(master.changes[0] ?? '', new RegExp(`"token_lifetime_s":${seconds}\\b`, 'u'));
  }
  const { error } = await run(['token', 'create', 'ann', '--expires-in', 'soon']);
  assert.match(String(error), /not a number of seconds, a span such as/u);
});

test('suggests a correction for a mistyped command or option', async () => {
  for (const [line, hint] of [
    ['pilar list', /no command "pilar"; did you mean "pillar"\?/u],
    ['pillar lst', /did you mean "list"\?/u],
    ['pillar frobnicate', /it has: access, create, delete/u],
    ['undo motd --base', /no command "undo"; did you mean "pillar undo"\?/u],
    ['undo motd', /did you mean "pillar undo"\?/u],
    ['restore motd --base', /put one of these before it: .*pillar, scope/u],
    ['version', /did you mean "--version"\?/u],
    ['pillar undoo motd --base', /"colonnade pillar" has no command "undoo"; did you mean "undo"\?/u],
    ['pillar --base', /unknown option '--base'/u],
    ['pillar list --colection shop', /Did you mean --collection\?/u],
    ['events receive --keyfile key', /unknown option '--keyfile'\s+\(Did you mean --key-file\?\)/u],
    ['events receive', /required option '--key-file <FILE>' not specified/u],
  ] as const) {
    assert.match(String((await run(line.split(' '))).error), hint);
  }
});

test('explains how to pass a secret given on the command line, without repeating it', async () => {
  for (const [rest, hint] of [
    ['--value hunter2', /use --value-file or standard input/u],
    ['--value=hunter2', /use --value-file or standard input/u],
    ['hunter2', /use --value-file or standard input/u],
    ['--password=hunter2', /unknown option '--password=…'/u],
    ['-phunter2', /unknown option '-p…'/u],
    ['-p', /unknown option '-p'/u],
  ] as const) {
    const message = String((await run(`pillar replace key --base ${rest}`.split(' '))).error);
    assert.match(message, hint);
    assert.doesNotMatch(message, /hunter2/u);
  }
});

test('lists the targets of a pillar that was named without one', async () => {
  const items = [
    { pid: 'p1', tgt_type: 'root', tgt_id: 'root', pillarenv: 'base' },
    { pid: 'p2', tgt_type: 'collection', tgt_id: 'shop', pillarenv: 'collection:shop;user:ann' },
    { pid: 'p3', tgt_type: 'minion', tgt_id: 'web-1', pillarenv: 'minion_id:web-1;master:salt' },
    { pid: 'p4', tgt_type: 'task', tgt_id: 't1', pillarenv: 'task:t1' },
  ];
  const responses = { ...RESPONSES, 'POST /pillars/search': { body: { items, next_cursor: null } } };
  const { error } = await run(['pillar', 'get', 'motd'], responses);
  const suggestions = [
    '--base',
    '--collection shop',
    '--minion web-1 --master salt',
    'p4 instead of the name',
  ];
  assert.ok(String(error).endsWith(['add its target:', ...suggestions].join('\n    ')), String(error));
  const adoptedResponses = { ...RESPONSES, 'GET /pillars/p9': { body: { pid: 'p9' } } };
  assert.equal((await run(['pillar', 'get', 'p9'], adoptedResponses)).error, undefined);
});

test('a time is a span, a date or RFC 3339, and nothing is guessed', () => {
  const parseSince = (text: string) => parseTimeOption('since', text, Date.parse('2026-12-24T08:00:00Z'));
  for (const text of [
    '8h',
    '2026-12-24',
    '2026-12-24T01:00:00+01:00',
    '2026-12-24 01:00:00+01:00',
    '2026-12-24T01:00+01:00',
    '2026-12-24t00:00:00.000z',
  ])
    assert.equal(parseSince(text), '2026-12-24T00:00:00.000Z', text);
  for (const text of [
    '8',
    '01/02/2026',
    '1.2.2026',
    '2026-02-30',
    'week 1',
    'marketing 2027',
    'Feb 30 2027',
    '2027-1-5',
    '2027/01/05',
    '2027-01-05 00:00',
    '2027-01-05T00:00:00',
  ])
    assert.throws(() => parseSince(text), /is not a time/u, text);
  const seconds = Number(parseOptionalSeconds('expires-in', '2999-01-01'));
  assert.ok(Math.abs(Date.now() + seconds * 1000 - Date.parse('2999-01-01')) < 60_000);
  assert.throws(() => parseOptionalSeconds('expires-in', '2020-01-01'), /in the past/u);
});

test('events list names --since when its time is invalid', async () => {
  const { error } = await run(['events', 'list', '--since', 'soon']);
  assert.match((error as Error).message, /^--since: "soon" is not a time/u);
});

test('an invalid key version is reported as an argument, not as an option', async () => {
  const { error } = await run(['key', 'undestroy', 'pillars', 'two']);
  assert.match((error as Error).message, /^VERSION: "two" is not a whole number/u);
});
