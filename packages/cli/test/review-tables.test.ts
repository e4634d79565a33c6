import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { runAsOnTerminal, runInProcess } from '@colonnade/test-support/cli/in-process';
import { runWithStub } from './stub-api.ts';

const AT = '2026-01-05T02:07:24.925Z';

/** Runs a command, by default on a terminal, against a server that has one answer, and may refuse one path. */
async function runWithResponse(
  command: string,
  responseBody: object,
  { isPiped = false, refuses = '' } = {},
): Promise<string> {
  await using server = http.createServer(({ url = '' }, response) => {
    if (refuses && url.includes(refuses)) response.writeHead(403).end();
    else response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(responseBody));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const env = { COLONNADE_URL: url, COLONNADE_TOKEN: 'x' };
  const result = await (isPiped ? runInProcess : runAsOnTerminal)(command.split(' '), {
    env,
    cwd: process.cwd(),
  });
  const output = 'output' in result ? result.output : result.stdout;
  assert.equal(result.code === 0, refuses === '', output);
  return stripVTControlCharacters(output);
}

test('the audit list shows a short time, and a sentence', async () => {
  const object = { resource: 'pillars', namespace: 'collection:web-shop', name: 'nginx' };
  const items = [
    { at: AT, user: 'ed', kind: 'change', verb: 'update', uri: '/pillars/p', ...object, status: 200 },
  ];
  assert.match(
    await runWithResponse('audit list', { items, next_cursor: null, unverified: 0 }),
    /^2026-01-05T02:07:24Z +ed +200 +changed nginx in web-shop$/mu,
  );
});

test('the audit list says that --token-id needs the whole ID only if nothing matches', async () => {
  const list = (options: string, items: object[]) =>
    runWithResponse(`audit list${options}`, { items, next_cursor: null, unverified: 0 });
  const entry = {
    at: AT,
    user: 'ed',
    kind: 'read',
    verb: 'get',
    uri: '/keys',
    resource: 'keys',
    status: 200,
  };
  assert.match(await list(' --token-id 9f2c41d0', []), /whole ID/u);
  assert.doesNotMatch(await list('', []), /whole ID/u);
  // A bootstrap token that was written by hand, an API token, and a sign-in.
  for (const id of ['Bootstrap', '9f2c41d07be3a658', '9f2c41d07be3a658'.repeat(2)])
    assert.doesNotMatch(await list(` --token-id ${id}`, [entry]), /whole ID/u);
});

test('the history marks a version that was written in an emergency', async () => {
  const version = { clock: 53, at: AT, by: 'oncall', op: 'update', name: 'workers', value: 128 };
  const items = [{ ...version, reason: 'Site is down', emergency: 'e1' }];
  assert.match(
    await runWithResponse('history 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11', { items, next_cursor: null }),
    /128 +emergency e1: Site is down$/mu,
  );
});

test('the history says where a pillar came from', async () => {
  const buildVersion = (op: string, pillarenv: string, name: string) => ({
    clock: 1,
    at: AT,
    op,
    pillarenv,
    name,
  });
  const items = [
    buildVersion('create', 'collection:db', 'pg'),
    buildVersion('move', 'base', 'pg'),
    buildVersion('move', 'base', 'sql'),
  ];
  assert.match(
    await runWithResponse('history 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11', { items, next_cursor: null }),
    /create +pg .*\n.* move from db +pg .*\n.* rename from pg +sql /u,
  );
});

test("a minion's oldest state is called first recorded", async () => {
  const items = [{ clock: 3, op: 'known', collections: ['web'] }];
  assert.match(
    await runWithResponse('minion history east web-1', { items, next_cursor: null }),
    / first recorded +web /u,
  );
});

test('an empty exposure has no table, and says that earlier versions are not covered', async () => {
  const output = await runWithResponse('exposure --user ada', { items: [], limits: [], next_cursor: null });
  assert.match(output, /^No current or proposed secret was found\. .*restored/u);
});

test("explain's heading doesn't name the owner of a collection", async () => {
  const pillarenv = 'base,collection:web;user:ann,minion_id:web-1;master:east';
  const responseBody = { minion_id: 'web-1', master: 'east', pillarenv, clock: 7, keys: [], scopes: [] };
  assert.match(
    await runWithResponse('explain web-1 --master east', responseBody),
    /^web-1 of east, clock 7, pillarenv base,collection:web,minion_id:web-1;master:east$/mu,
  );
});

const PROPOSAL = {
  id: 'p1',
  state: 'closed',
  author: 'ed',
  reason: 'Hi',
  created_at: AT,
  protections: [],
  changes: [],
  changes_more: 0,
  approvals: [],
};

test('a rejected proposal is called rejected, and keeps its state in a pipe', async () => {
  const proposal = { ...PROPOSAL, ended: { by: 'lead', at: AT, reason: 'Too informal', how: 'rejected' } };
  assert.match(
    await runWithResponse('proposal get p1', proposal),
    /^state +rejected$.*^rejected +by lead, at \S+: Too informal$.*^written +nothing$/msu,
  );
  assert.match(
    await runWithResponse('proposal get p1', proposal, { isPiped: true }),
    /^state +closed$.*^outcome +rejected$/msu,
  );
  assert.match(
    await runWithResponse('proposal list', { items: [proposal], next_cursor: null }),
    /^p1 +rejected /mu,
  );
  assert.match(await runWithResponse('proposal close p1', proposal), /^Rejected proposal p1/mu);
});

test('a proposal whose secret an apply stored is not called closed', async () => {
  const proposal = { ...PROPOSAL, ended: { by: 'lead', at: AT, how: 'used' } };
  assert.match(
    await runWithResponse('proposal get p1', proposal),
    /^state +secret used$.*^used +in an apply by lead/msu,
  );
  assert.match(
    await runWithResponse('proposal list', { items: [proposal], next_cursor: null }),
    /^p1 +secret used /mu,
  );
});

test('an open proposal gives the reasons for its approvals, and names no author as an approver', async () => {
  const need = { protection: 'prod', approvals: 1, approvers: ['lead', 'eve'], approved_by: [] };
  const output = await runWithResponse('proposal get p1', {
    ...PROPOSAL,
    state: 'open',
    expires_at: '2999-01-01T00:00:00.000Z',
    approvals: [{ by: 'ann', at: AT, digest: 'd', reason: 'Looks fine' }],
    digest: 'd',
    authors: ['ed', 'eve'],
    needs: [need, { ...need, protection: 'keys', approvers: ['eve'] }],
    notes: [],
    problems: [],
    may: { approve: false, apply: false, close: false },
  });
  assert.match(
    output,
    /ann approved it at \S+: Looks fine\n.*prod needs 1 approval \(from lead\) and has none\.\n.*keys .* Too few/u,
  );
});

test('a change to a protection says what it covers before and after', async () => {
  const row = { kind: 'protection', scope: 'protection prod', path: 'collection', secret: false };
  const output = await runWithResponse('proposal get p1', {
    ...PROPOSAL,
    state: 'open',
    expires_at: '2999-01-01T00:00:00.000Z',
    changes: [
      { ...row, op: 'delete', before: 'shop' },
      { ...row, op: 'create', after: 'data' },
    ],
    digest: 'd',
    needs: [],
    notes: [],
    problems: [],
    may: { approve: false, apply: false, close: false },
  });
  assert.match(output, /~ protection prod +covers +"collection shop" -> "all minions"/u);
  assert.match(output, /~ protection prod +covers +"all minions" -> "collection data"/u);
});

test('an acknowledged emergency is called acknowledged', async () => {
  const items = [{ ...PROPOSAL, state: 'overridden', waiting: false }];
  assert.match(
    await runWithResponse('proposal list', { items, next_cursor: null }),
    /^p1 +emergency, acknowledged /mu,
  );
});

test('an approval is reported even if the apply after it is refused', async () => {
  const may = { approve: true, apply: false, close: false };
  const responseBody = { ...PROPOSAL, digest: 'd', needs: [], notes: [], problems: [], may };
  assert.match(
    await runWithResponse('proposal approve p1 --apply --yes', responseBody, { refuses: '/apply' }),
    /Your approval is recorded/u,
  );
});

test('a proposal shows first which minions would get no pillar', async () => {
  const affected = { count: 1, minions: ['east/shop-2'], new_minion: false };
  const output = await runWithResponse('proposal get p1', {
    ...PROPOSAL,
    state: 'open',
    expires_at: '2999-01-01T00:00:00.000Z',
    digest: 'a'.repeat(64),
    may: { approve: false, apply: false, close: false },
    problems: [],
    notes: [],
    needs: [],
    effects: {
      affected: 1,
      changes: [{ ...affected, path: 'redis', before: 'cache-1' }],
      broken: [{ ...affected, path: 'sessions:store', reason: 'redis:host does not exist' }],
      more: false,
    },
  });
  assert.match(
    output,
    /would get no pillar at all\s+! sessions:store +redis:host does not exist +east\/shop-2.*Effects on/su,
  );
});

test('the dry run of a restore that would be refused shows its changes, warns and succeeds', async () => {
  const changes = { create: [], update: [{ pid: 'p', name: 'link', version: 1 }], delete: [], conflicts: [] };
  const preview = { ...changes, at: 1, unchanged: 0, next_cursor: null, refusal: 'it breaks a reference' };
  assert.match(
    await runWithResponse('scope restore base --at 1 --dry-run', { ...preview, items: [] }),
    /update +link.*warning: this restore would be refused: it breaks a reference/su,
  );
});

test('the heading of effects counts services separately, if all that are affected are named', async () => {
  const readHeading = async (affected: number, ...rows: string[][]) => {
    const changes = rows.map((minions, i) => {
      return { path: `p${i}`, after: 1, count: minions.length, minions, new_minion: false };
    });
    const output = await runWithResponse('proposal get p1', {
      ...PROPOSAL,
      state: 'open',
      expires_at: '2999-01-01T00:00:00.000Z',
      digest: 'a'.repeat(64),
      may: { approve: false, apply: false, close: false },
      problems: [],
      notes: [],
      needs: [],
      effects: { affected, changes, broken: [], more: false },
    });
    return /Effects on [^\r\n]*/u.exec(output)?.[0];
  };
  const billing = '_services/billing';
  assert.equal(await readHeading(1, [billing]), 'Effects on 1 service');
  assert.equal(await readHeading(3, ['m/a', billing], ['m/a', 'm/b']), 'Effects on 2 minions and 1 service');
  assert.equal(await readHeading(1, ['m/a']), 'Effects on 1 minion');
  assert.equal(await readHeading(12, [billing]), 'Effects on 12 minions');
});

test('a type that no dead letter has is named, with the command that lists them', async () => {
  for (const verb of ['replay', 'discard --yes']) {
    const command = `events ${verb} billing --type order.plced`;
    assert.match(
      await runWithResponse(command, { count: 0 }),
      /Found no dead letters of billing with the type order\.plced.*colonnade events dead --subscriber billing/su,
    );
    const run = (count: number) =>
      runWithStub(command.split(' '), {
        [`POST /services/billing/dead-letters/${verb.split(' ')[0]}`]: { body: { count } },
      });
    const { code, text, notes } = await run(0);
    assert.deepEqual([code, text], [0, 'count  0\n']);
    assert.match(notes, /with the type order\.plced.*colonnade events dead --subscriber billing/u);
    assert.equal((await run(1)).notes, '');
  }
});
