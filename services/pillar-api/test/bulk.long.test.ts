import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import {
  type ApiWorld,
  assertProblem,
  readStream,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, parseValue, toPlain } from '@colonnade/value';

const YAML = 'application/yaml';
const NDJSON = 'application/x-ndjson';
const ZERO_COUNTS = { created: 0, updated: 0, unchanged: 0 };

type Report = {
  acceptable: boolean;
  confirm: string;
  clock: number;
  counts: Record<string, { created: number; updated: number; unchanged: number }>;
  diff: Record<string, unknown>[];
  problems: { line: number; code: string; field?: string; detail: string }[];
};

let world: ApiWorld;
before(async () => {
  world = await startApiWorld();
});
after(() => world?.[Symbol.asyncDispose]());

async function send(method: string, path: string, body?: string, mediaType = YAML, token = world.adminToken) {
  const response = await fetch(new URL(path, world.api.url), {
    method,
    headers: {
      authorization: `Bearer ${token}`,
      ...(body === undefined ? {} : { 'content-type': mediaType }),
    },
    ...(body === undefined ? {} : { body }),
  });
  const text = await response.text();
  const isJson =
    /json/u.test(response.headers.get('content-type') ?? '') &&
    !/ndjson/u.test(response.headers.get('content-type') ?? '');
  const value = isJson ? parseValue(text) : undefined;
  return { status: response.status, headers: response.headers, value, text };
}

const parseReport = (response: { status: number; value: unknown; text: string }): Report => {
  assert.equal(response.status, 200, response.text);
  return toPlain(response.value as never) as Report;
};

const ESTATE = `# What people write.
---
{kind: master, id: salt-a}
---
kind: collection
id: web
name: Web servers
---
kind: minion
master: salt-a
id: web-1
collections: [web]
---
# A document may be a list.
- {kind: pillar, tgt_type: root, name: motd, value: hello}
- {kind: pillar, tgt_type: root, name: mode, value: 0644}
- {kind: pillar, tgt_type: root, name: limits, value: {ratio: 1.0, big: 9223372036854775807, day: 2024-01-01}}
---
kind: pillar
tgt_type: collection
collection_id: web
name: password
is_secret: true
value: hunter2-import
---
{kind: pillar, tgt_type: minion, master: salt-a, minion_id: web-1, name: motd, value: "yes"}
`;

describe('import, export and search', () => {
  test('a dry run shows the diff without writing, and confirming applies exactly that diff in one tick', async () => {
    const clockBefore = parseReport(await send('POST', '/import?dry_run=true', '')).clock;
    const dryRun = parseReport(await send('POST', '/import?dry_run=true', ESTATE));
    assert.deepEqual([dryRun.acceptable, dryRun.problems], [true, []]);
    assert.deepEqual(dryRun.counts, {
      collections: { created: 1, updated: 0, unchanged: 0 },
      masters: { created: 1, updated: 0, unchanged: 0 },
      minions: { created: 1, updated: 0, unchanged: 0 },
      inventories: ZERO_COUNTS,
      templates: ZERO_COUNTS,
      tasks: ZERO_COUNTS,
      services: ZERO_COUNTS,
      pillars: { created: 5, updated: 0, unchanged: 0 },
    });
    assert.equal(dryRun.diff.length, 8);
    assert.deepEqual(
      dryRun.diff.find(({ key }) => key === 'base mode'),
      { line: 13, kind: 'pillar', op: 'create', key: 'base mode', is_secret: false, after: 644 },
    );
    assert.ok(!JSON.stringify(dryRun).includes('hunter2'));
    assert.equal(parseReport(await send('POST', '/import?dry_run=true', '')).clock, clockBefore);
    const importReport = parseReport(await send('POST', `/import?confirm=${dryRun.confirm}`, ESTATE));
    assert.deepEqual(
      [importReport.clock, importReport.confirm, importReport.counts],
      [clockBefore + 1, dryRun.confirm, dryRun.counts],
    );
    const searchResult = toPlainBody(
      await sendPlain(world.admin, 'POST', '/pillars/search', { name_prefix: 'm' }),
    );
    assert.deepEqual(
      (searchResult.items as { name: string; value: unknown; clock: number }[])
        .map(({ name, value, clock }) => [name, value, clock])
        .sort(),
      [
        ['mode', 644, importReport.clock],
        ['motd', 'hello', importReport.clock],
        ['motd', 'yes', importReport.clock],
      ],
    );
    const secondReport = parseReport(
      await send('POST', '/import', ESTATE.split('---\nkind: pillar\ntgt_type: collection')[0]),
    );
    assert.deepEqual(
      [secondReport.clock, secondReport.counts.pillars],
      [importReport.clock, { created: 0, updated: 0, unchanged: 3 }],
    );
    const filterByType = (events: readonly { type: string }[], eventType: string) =>
      events.filter(({ type }) => type === `colonnade.${eventType}.v1`) as {
        type: string;
        data: { scopes: string[] };
      }[];
    const events = await waitFor('its events', async () => {
      const allEvents = (await readStream(world.bus, 'EVENTS')).map(({ data }) => JSON.parse(String(data)));
      const hasArrived = ['estate.imported', 'minion.registered'].every(
        (eventType) => filterByType(allEvents, eventType).length > 0,
      );
      return hasArrived ? allEvents : undefined;
    });
    const imported = filterByType(events, 'estate.imported');
    assert.equal(imported.length, 1);
    assert.deepEqual(
      imported[0]?.data.scopes.sort(),
      ['base', 'collection:web;user:bootstrap-admin', 'minion_id:web-1;master:salt-a'].sort(),
    );
  });

  test('an export is repeatable, has secrets only as $enc, and imports again with no changes', async () => {
    const { text, headers } = await send('GET', '/export');
    assert.match(headers.get('content-type') ?? '', /^application\/yaml/u);
    assert.equal((await send('GET', '/export')).text, text);
    assert.ok(!text.includes('hunter2') && text.includes('$enc'));
    assert.match(text, /name: motd\nvalue: "yes"\n/u);
    const lines = (await send('GET', '/export?format=json')).text;
    for (const [body, mediaType] of [
      [text, YAML],
      [lines, NDJSON],
    ] as const) {
      const { counts, problems } = parseReport(await send('POST', '/import?dry_run=true', body, mediaType));
      assert.deepEqual(problems, []);
      assert.deepEqual(counts.pillars, { created: 0, updated: 0, unchanged: 5 });
      assert.deepEqual(counts.minions, { created: 0, updated: 0, unchanged: 1 });
    }
    const omitted = (await send('GET', '/export?secrets=omit&format=json')).text;
    assert.ok(!omitted.includes('$enc'));
    assert.equal(omitted.trim().split('\n').length, lines.trim().split('\n').length - 1);
  });

  test('a truncated export imports nothing wherever it was cut, unless it is in format version 1', async () => {
    for (const [format, mediaType] of [
      ['json', NDJSON],
      ['yaml', YAML],
    ] as const) {
      const fullExport = (await send('GET', `/export?format=${format}`)).text.replaceAll(
        'hello',
        `cut ${format}`,
      );
      const records = format === 'json' ? fullExport.split(/(?<=\n)/u) : fullExport.split(/(?=^---\n)/mu);
      for (let keptCount = 1; keptCount < records.length; keptCount++) {
        const truncated = records.slice(0, keptCount).join('');
        assertRefused(
          await send('POST', '/import', truncated, mediaType),
          422,
          'unprocessable',
          new RegExp(
            `ends after ${keptCount === 2 ? '1 record' : `${keptCount - 1} records`}, without an end marker; export again.*nothing was imported`,
            'u',
          ),
        );
        const dryRun = parseReport(await send('POST', '/import?dry_run=true', truncated, mediaType));
        assert.equal(dryRun.acceptable, false);
        assert.match(dryRun.problems.at(-1)?.detail ?? '', /is truncated/u);
      }
      const withMissingRecord = records.toSpliced(2, 1).join('');
      const refused = await send('POST', '/import', withMissingRecord, mediaType);
      assert.match(refused.text, /the export had \d+ records, but the file has \d+/u);
      const searchResult = toPlainBody(
        await sendPlain(world.admin, 'POST', '/pillars/search', { value: `cut ${format}` }),
      );
      assert.deepEqual(searchResult.items, []);
      // Older releases wrote this format, in which truncation cannot be detected.
      const legacyExport = records
        .slice(0, -1)
        .join('')
        .replace(/("?version"?: ?)2/u, '$11')
        .replaceAll('cut ', 'old ');
      parseReport(await send('POST', '/import?dry_run=true', legacyExport, mediaType));
    }
  });

  test('a deleted secret is restored from an export with the same ciphertext', async () => {
    const lines = (await send('GET', '/export?format=json')).text.split('\n');
    const line = lines.find((candidate) => candidate.includes('$enc')) ?? '';
    const searchResult = toPlainBody(
      await sendPlain(world.admin, 'POST', '/pillars/search', { name: 'password' }),
    );
    const [{ pid, etag } = { pid: '', etag: '' }] = searchResult.items as { pid: string; etag: string }[];
    assert.equal(
      (await sendPlain(world.admin, 'DELETE', `/pillars/${pid}`, undefined, { 'if-match': etag })).status,
      204,
    );
    assertRefused(
      await send('POST', '/import', line.replace('"password"', '"other"'), NDJSON),
      422,
      'value_invalid',
      /line 1/u,
    );
    parseReport(await send('POST', '/import', line, NDJSON));
    const restored = toPlainBody(
      await sendPlain(world.admin, 'POST', '/pillars/search', { name: 'password' }),
    );
    const [item] = restored.items as { pid: string; value: unknown }[];
    assert.equal(item?.value, '*******');
    assert.equal(
      toPlainBody(await sendPlain(world.admin, 'POST', `/pillars/${item?.pid}/reveal`)).value,
      'hunter2-import',
    );
  });

  test('secrets are replaced only on request, and never become plain values', async () => {
    const buildSecretRecord = (value: string, isSecret = 'true') =>
      `{kind: pillar, tgt_type: collection, collection_id: web, name: password, is_secret: ${isSecret}, value: ${value}}`;
    assertRefused(
      await send('POST', '/import', buildSecretRecord('new')),
      409,
      'secret_immutable',
      /line 1: value.*--replace-secrets/u,
    );
    assertRefused(
      await send('POST', '/import?replace_secrets=true', buildSecretRecord('new', 'false')),
      422,
      'unprocessable',
      /is_secret/u,
    );
    const { counts } = parseReport(
      await send('POST', '/import?replace_secrets=true', buildSecretRecord('renewed')),
    );
    assert.equal(counts.pillars?.updated, 1);
    const searchResult = toPlainBody(
      await sendPlain(world.admin, 'POST', '/pillars/search', { name: 'password' }),
    );
    const [{ pid } = { pid: '' }] = searchResult.items as { pid: string }[];
    assert.equal(
      toPlainBody(await sendPlain(world.admin, 'POST', `/pillars/${pid}/reveal`)).value,
      'renewed',
    );
  });

  test('a confirmation is rejected if the file or the affected records have changed', async () => {
    const file = '{kind: pillar, tgt_type: root, name: motd, value: third}';
    const { confirm } = parseReport(await send('POST', '/import?dry_run=true', file));
    const other = await send('POST', `/import?confirm=${confirm}`, file.replace('third', 'fourth'));
    assertRefused(other, 412, 'precondition_failed', /dry run/u);
    const searchResult = toPlainBody(
      await sendPlain(world.admin, 'POST', '/pillars/search', { name: 'motd', tgt_type: 'root' }),
    );
    const [{ pid, etag } = { pid: '', etag: '' }] = searchResult.items as { pid: string; etag: string }[];
    const put = await sendPlain(
      world.admin,
      'PUT',
      `/pillars/${pid}`,
      { value: 'meanwhile' },
      { 'if-match': etag },
    );
    assert.equal(put.status, 200);
    assertRefused(
      await send('POST', `/import?confirm=${confirm}`, file),
      412,
      'precondition_failed',
      /dry run/u,
    );
    assert.equal(toPlainBody(await sendPlain(world.admin, 'GET', `/pillars/${pid}`)).value, 'meanwhile');
  });

  test('errors report their line, a dry run lists them all, and nothing is imported', async () => {
    const file = [
      '{kind: pillar, tgt_type: root, name: fine, value: 1}',
      'kind: pillar\ntgt_type: root\nname: keys\nvalue:\n  80: x',
      '{kind: pillar, tgt_type: root, name: colonnade, value: 1}',
      '{kind: pillar, tgt_type: collection, collection_id: nowhere, name: a, value: 1}',
      '{kind: pillar, tgt_type: minion, master: salt-a, minion_id: nobody, name: a, value: 1}',
      '{kind: pillar, tgt_type: root, name: fine, value: 2}',
      '{kind: pillar, tgt_type: root, name: enc, value: {$enc: {}}}',
      '{kind: flower}',
      'just text',
      '{kind: template, id: t, name: t, schema: {type: flower}}',
      '{kind: task, id: k, tpl_id: t, state: running, collections: [web]}',
      '{kind: task, id: k, tpl_id: t, state: failed, collections: [web], ended_at: "2026-13-01T00:00:00.000Z"}',
      '{kind: task, id: k, tpl_id: t, state: failed}',
      '{kind: inventory, master: nobody, minion_id: w, facts: {}}',
      '{kind: pillar, tgt_type: root, name: of, user: eve, value: 1}',
      '{kind: service, id: shop, types: [{type: order.placed, schema: {type: flower}}]}',
      '{kind: service, id: shop, types: [{type: colonnade.pillar}]}',
      '{kind: service, id: shop, types: [], enrolment_ids: [aaaaaaaaaaaaaaaa]}',
    ].map((record) => `---\n${record}\n`);
    const dryRun = parseReport(await send('POST', '/import?dry_run=true', file.join('')));
    assert.equal(dryRun.acceptable, false);
    const problems = dryRun.problems.map(({ line, code }) => [line, code]);
    assert.deepEqual(problems, [
      [3, 'unprocessable'],
      [9, 'unprocessable'],
      [11, 'unprocessable'],
      [13, 'unknown_minion'],
      [15, 'unprocessable'],
      [17, 'value_invalid'],
      [19, 'unprocessable'],
      [21, 'unprocessable'],
      [23, 'unprocessable'],
      [25, 'unprocessable'],
      [27, 'unprocessable'],
      [29, 'unprocessable'],
      [31, 'unknown_master'],
      [33, 'unprocessable'],
      [35, 'unprocessable'],
      [37, 'unprocessable'],
      [39, 'unprocessable'],
    ]);
    assert.match(dryRun.problems[0]?.detail ?? '', /a numeric key.*write `outline` in place of `value`/u);
    for (const badRecord of file.slice(1)) {
      const body = `${file[0]}${badRecord}`;
      const response = await send('POST', '/import', body);
      assert.ok([409, 422].includes(response.status), response.text);
      assert.match(response.text, /line 3.*nothing was imported/u);
    }
    const { items } = toPlainBody(await sendPlain(world.admin, 'POST', '/pillars/search', { name: 'fine' }));
    assert.deepEqual(items, []);
    assertRefused(
      await send('POST', '/import', '{}', 'application/json'),
      415,
      'unsupported_media_type',
      /yaml/u,
    );
    assertRefused(
      await send('POST', '/import', '\u00ff', 'text/plain'),
      415,
      'unsupported_media_type',
      /json|yaml/u,
    );
    assertRefused(
      await send('POST', '/pillars/list', '{}', YAML),
      415,
      'unsupported_media_type',
      /application\/json/u,
    );
    assertRefused(await send('POST', '/import?format=json', 'a: 1'), 422, 'unprocessable', /format/u);
    assertRefused(
      await send('POST', '/import', `--- |\n${'  x\n'.repeat(200_000)}`),
      413,
      'too_large',
      /record in line 1/u,
    );
  });

  test('each kind of record needs its own permission, as do names that are special to Salt', async () => {
    const { token } = await world.createToken(['editor']);
    const importWithToken = (body: string) => send('POST', '/import', body, YAML, token);
    assert.equal(
      (await importWithToken('{kind: pillar, tgt_type: root, name: by_editor, value: 1}')).status,
      200,
    );
    assert.equal(
      (await importWithToken('{kind: master, id: salt-a}')).status,
      200,
      'what changes nothing needs nothing',
    );
    for (const body of [
      '{kind: master, id: salt-b}',
      '{kind: collection, id: c2, name: x, owner: somebody}',
      '{kind: pillar, tgt_type: root, name: schedule, value: {}}',
    ]) {
      assertRefused(await importWithToken(body), 403, 'forbidden', /needs the permission/u);
    }
    const sealed =
      (await send('GET', '/export?format=json')).text.split('\n').find((line) => line.includes('$enc')) ?? '';
    const moved = sealed.replace('"password"', '"moved"');
    assertRefused(await send('POST', '/import', moved, NDJSON, token), 403, 'forbidden', /secret:reveal/u);
    assertRefused(await send('GET', '/export', undefined, YAML, token), 403, 'forbidden', /secret:reveal/u);
    assert.equal((await send('GET', '/export?secrets=omit', undefined, YAML, token)).status, 200);
    const viewer = (await world.createToken(['viewer'])).token;
    assertRefused(
      await send('POST', '/import?dry_run=true', '', YAML, viewer),
      403,
      'forbidden',
      /pillar:write/u,
    );
  });

  test('a search combines its filters and shows no secrets', async () => {
    const search = async (body: object) => {
      const { items } = toPlainBody(await sendPlain(world.admin, 'POST', '/pillars/search', body));
      return (items as { pillarenv: string; name: string }[])
        .map(({ pillarenv, name }) => `${pillarenv} ${name}`)
        .sort();
    };
    assert.deepEqual(await search({ value: '"ratio":1.0' }), ['base limits']);
    assert.deepEqual(await search({ value: 'renewed' }), []);
    assert.deepEqual(await search({ created_by: 'editor' }), ['base by_editor']);
    assert.deepEqual(await search({ scopes: ['minion_id:web-1;master:salt-a'], name: 'motd' }), [
      'minion_id:web-1;master:salt-a motd',
    ]);
    assert.deepEqual(await search({ since: '2999-01-01T00:00:00.000Z' }), []);
    assert.ok((await search({ until: '2999-01-01T00:00:00.000Z', tgt_type: 'collection' })).length === 1);
    for (const since of ['yesterday', '2024-02-30T00:00:00.000Z', '2024-13-01T00:00:00.000Z']) {
      const response = await sendPlain(world.admin, 'POST', '/pillars/search', { since });
      assertProblem(response, 422, 'unprocessable', 'since');
    }
  });
});

function assertRefused(
  response: { status: number; value: unknown; text: string },
  status: number,
  code: string,
  detail: RegExp,
) {
  const problem = toPlain((response.value ?? fromPlain({})) as never) as { code?: string; detail?: string };
  assert.deepEqual([response.status, problem.code], [status, code], response.text);
  assert.match(problem.detail ?? '', detail);
}
