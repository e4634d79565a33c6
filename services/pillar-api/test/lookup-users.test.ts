// The server knows who uses a lookup secret, shows that, and refuses to take the secret from them.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type Lookup, type Place, parseLookupPillarName } from '@colonnade/contracts';
import { type EstateStore, openSqliteStore, voidSecretUses } from '@colonnade/estate-store';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import {
  type ApiUser,
  apply,
  assertRefused,
  createToken,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { moveSecrets, startTeamsWorld, type TeamsWorld } from '@colonnade/test-support/pillar-api/teams';
import { tempDir } from '@colonnade/test-support/temp';
import { readLookupReach } from '../src/effects/lookup-audience.ts';
import { findLookupLosses } from '../src/effects/lookup-losses.ts';
import { createReferenceCache } from '../src/effects/reference-cache.ts';
import { KEYS_PER_QUERY } from '../src/estate/key-batches.ts';
import { createPillarRecipientReader } from '../src/minions/reach.ts';
import { readClock } from '../src/minions/states/record.ts';
import { inProcess } from './in-process.ts';

const PREFIX = 'colonnade_secret/';
const OUTCOME = { ...IF_MATCH_ANY, prefer: 'outcome' };

let teams: TeamsWorld;
let admin: ApiUser;
let store: EstateStore;

before(async () => {
  teams = await startTeamsWorld({ start: inProcess });
  ({ admin } = teams);
  store = await openSqliteStore({ path: teams.world.storePath });
  await moveSecrets(teams);
  for (const id of ['web-1', 'web-2', 'db-1'])
    await sendOk(admin, `PUT /masters/m1/minions/${id}`, { collections: [id.split('-')[0]] }, IF_ABSENT);
});
after(async () => {
  await store[Symbol.asyncDispose]();
  await teams[Symbol.asyncDispose]();
});

/** Records a compile with these lookups, which are written like the names of their values. */
const compile = (id: string, ...names: string[]) => compileAll([{ master: 'm1', id }], names);

async function compileAll(
  minions: readonly { master: string; id: string }[],
  names: string[],
): Promise<void> {
  const clock = await readClock(store);
  const [use] = await store.getSecretUses(minions);
  const lookups = names.map((name) => {
    return { env: 'base', ...(parseLookupPillarName(PREFIX + name) as Lookup), digest: 'x' };
  });
  const restart = { epoch: use?.storeEpoch ?? '', lookups: [], is_checked: true };
  const report = { day: '2027-01-08', clock: clock.tick, is_served: true, lookups, restart };
  await store.recordMinionEvidence({
    clock,
    nowMs: Date.now(),
    uses: minions.map(({ master, id }) => ({ master, id, ...report })),
  });
}

const inCollection = (collection_id: string) => ({ tgt_type: 'collection', collection_id });
const onHost = (minion_id: string) => ({ tgt_type: 'minion', master: 'm1', minion_id });
const draft = (
  name: string,
  place: object = inCollection('m1.secrets'),
  content: object = { value: 'v' },
) => {
  return { ...place, name: PREFIX + name, ...content };
};
const create = async (...args: Parameters<typeof draft>) =>
  String((await sendOk(admin, 'POST /pillars', draft(...args))).pid);
const change = (request: string, body?: object, user = admin) => sendAs(user, request, body, IF_MATCH_ANY);
const assertChanged = (request: string, body?: object) => sendOk(admin, request, body, IF_MATCH_ANY);

async function assertCutOff(response: ReturnType<typeof sendAs>, pattern: RegExp): Promise<string> {
  const problem = await response;
  assertRefused(problem, 409, pattern);
  assert.equal(problem.reason, 'breaks_lookups');
  return String(problem.detail);
}

/** Returns a store that adds to `read` each minion whose record of use it reads. */
function watchUseReads() {
  const read: string[] = [];
  const getSecretUses: EstateStore['getSecretUses'] = (minions) => {
    read.push(...minions.map(({ id }) => id));
    return store.getSecretUses(minions);
  };
  return { watched: { ...store, getSecretUses }, read };
}

async function sendLines(route: string, records: readonly object[]) {
  const response = await fetch(admin.url + route, {
    method: 'POST',
    headers: {
      authorization: `Bearer ${admin.token}`,
      'content-type': 'application/x-ndjson',
      'colonnade-reason': 'Why',
    },
    body: records.map((record) => `${JSON.stringify(record)}\n`).join(''),
  });
  return { ...((await response.json()) as JsonRow), status: response.status } as JsonRow & { status: number };
}

test('a move, a rename or a deletion is refused only if it cuts off a user', async () => {
  const pid = await create('backup');
  await compile('web-1', 'backup');
  await compile('db-1', 'backup');
  const detail = await assertCutOff(
    change(`POST /pillars/${pid}/move`, inCollection('web')),
    /backup would fail on m1\/db-1\./u,
  );
  assert.doesNotMatch(detail, /web-/u);
  await assertCutOff(
    change(`POST /pillars/${pid}/rename`, { name: `${PREFIX}other` }),
    /m1\/db-1, m1\/web-1\./u,
  );
  await assertCutOff(change(`DELETE /pillars/${pid}`), /m1\/db-1, m1\/web-1\./u);
  await assertChanged(`POST /pillars/${pid}/move`, inCollection('linux'));
  await assertChanged(`DELETE /pillars/${pid}?force=true`);

  const own = await create('hosts/web-1');
  await compile('web-1', 'hosts/web-1');
  await assertChanged(`POST /pillars/${own}/move`, onHost('web-1'));
  await assertChanged(`DELETE /pillars/${await create('unused')}`);
});

test("an environment's users keep its value, and reach shows who gets which", async () => {
  const shared = await create('pay/key');
  const { pid: stage, outcome } = await sendOk(admin, 'POST /pillars', draft('pay/key;env=stage'), {
    prefer: 'outcome',
  });
  const audience = {
    envs: ['stage'],
    other_envs: false,
    reached: 3,
    users: 0,
    assumed_users: 0,
    minions: [],
  };
  assert.deepEqual((outcome as JsonRow).lookup, audience);
  await create('pay/key', inCollection('db'));
  await compile('web-1', 'pay/key;env=stage');
  await compile('db-1', 'pay/key;env=stage');

  const reach = async (pid: unknown, query = '') => {
    const { items, lookup, next_cursor } = await sendOk(admin, `GET /pillars/${pid}/reach${query}`);
    return {
      uses: (items as JsonRow[]).map(({ minion_id, use }) => `${minion_id} ${use}`),
      lookup,
      next_cursor,
    };
  };
  const first = await reach(stage, '?limit=1');
  assert.deepEqual(first.uses, ['web-1 known']);
  assert.deepEqual(first.lookup, { ...audience, reached: 2, users: 1, minions: ['m1/web-1'] });
  assert.deepEqual(await reach(stage, `?cursor=${first.next_cursor}`), {
    uses: ['web-2 none'],
    lookup: undefined,
    next_cursor: null,
  });
  assert.deepEqual((await reach(shared)).lookup, { ...audience, envs: ['base', 'prod'], reached: 2 });
  assert.equal((await sendOk(admin, `GET /pillars/${stage}/impact`)).overridden, 1);

  const fallback = /pay\/key in stage would fall back to a wider value on m1\/web-1\./u;
  await assertCutOff(change(`DELETE /pillars/${stage}`), fallback);
  await assertCutOff(change(`POST /pillars/${shared}/move`, inCollection('web')), fallback);
  const overridden =
    /pay\/key in stage would get a shared value instead of its environment's on m1\/web-1\./u;
  await assertCutOff(sendAs(admin, 'POST /pillars', draft('pay/key', inCollection('web'))), overridden);
  await assertCutOff(change('PUT /masters/m1/minions/web-1', { collections: ['web', 'db'] }), overridden);
  await assertCutOff(sendAs(admin, 'POST /pillars', draft('pay/key', onHost('web-1'))), overridden);
  const withoutStage = { envs: ['prod'], on_unknown_minion: 'register' };
  await assertCutOff(change('PUT /masters/m1', withoutStage), /in stage would fail on m1\/db-1, m1\/web-1/u);
  const deleted = await sendOk(admin, `DELETE /pillars/${stage}?force=true`, undefined, OUTCOME);
  assert.deepEqual((deleted.outcome as JsonRow).lookup, first.lookup);
});

test("a new order of collections can't put a shared value above an environment's", async () => {
  const shared = await create('dns/key', inCollection('monitoring'));
  const stage = await create('dns/key;env=stage', inCollection('web'));
  await assertChanged('PUT /masters/m1/minions/web-2', { collections: ['monitoring', 'web'] });
  await compile('web-2', 'dns/key;env=stage');
  const reordered = change('PUT /masters/m1/minions/web-2', { collections: ['web', 'monitoring'] });
  await assertCutOff(reordered, /dns\/key in stage would get a shared value/u);
  for (const pid of [shared, stage]) await assertChanged(`DELETE /pillars/${pid}?force=true`);
  await assertChanged('PUT /masters/m1/minions/web-2', { collections: ['web'] });
});

test("a name's first value for an environment is shown as that, and refused if another environment uses it", async () => {
  await create('mq/key');
  const records = [{ kind: 'pillar', ...draft('mq/key;env=stage') }];
  const { effects } = await sendLines('/import?dry_run=true&effects=true', records);
  assert.deepEqual(
    ((effects as JsonRow).changes as JsonRow[]).map(
      ({ path, secret, count }) => `${path} ${secret} ${count}`,
    ),
    [`lookup of ${PREFIX}mq/key;env=stage changed 3`, `lookup of ${PREFIX}mq/key;env=* lost 3`],
  );
  await compile('db-1', 'mq/key;env=feature');
  const unlisted =
    /mq\/key in an environment that the master doesn't list \(feature\) would fail on m1\/db-1\./u;
  await assertCutOff(sendAs(admin, 'POST /pillars', draft('mq/key;env=stage')), unlisted);
  await assertCutOff(sendLines('/import', records), unlisted);
  await assertCutOff(sendLines('/import?propose=true', records), unlisted);
  const proposal = await sendLines('/import?propose=true&force=true', records);
  assert.equal((await apply(admin, proposal.id)).status, 200);
});

test('a secret is used through the secrets that refer to it, in their environment', async () => {
  const reference = { outline: { '!secret-ref': `${PREFIX}smtp/password` } };
  const stage = await create('smtp/password;env=stage');
  await create('smtp/url;env=stage', undefined, reference);
  assertRefused(await change(`DELETE /pillars/${stage}`), 409, /would break references/u);
  await create('smtp/password');
  await compile('web-1', 'smtp/url;env=stage');
  assert.deepEqual(((await sendOk(admin, `GET /pillars/${stage}/reach`)).lookup as JsonRow).minions, [
    'm1/web-1',
  ]);
  await assertCutOff(change(`DELETE /pillars/${stage}`), /smtp\/url in stage would fall back/u);
});

test("a reference needs the right to every secret behind its target's environments", async () => {
  const referTo = (name: string) => ({ outline: { '!secret-ref': PREFIX + name } });
  await create('app/link');
  const { token } = await sendOk(admin, 'POST /tokens', {
    sub: 'token/app',
    roles: ['editor'],
    scoped_roles: [{ role: 'secret-reader', name_prefixes: [`${PREFIX}app/`] }],
  });
  const refer = (name: string) =>
    sendAs({ ...admin, token }, 'POST /pillars', draft(name, undefined, referTo('app/link')));
  assert.equal((await refer('app/first')).status, 201);
  await create('app/link;env=stage', undefined, referTo('db/password'));
  assertRefused(await refer('app/second'), 403, /db\/password/u);
});

test("a secret's schema covers each environment's value", async () => {
  const schema = { schema: { type: 'object' } };
  await sendOk(admin, `PUT /schemas/${encodeURIComponent(`root:${PREFIX}typed`)}`, schema, IF_ABSENT);
  const list = await sendAs(admin, 'POST /pillars', draft('typed;env=stage', undefined, { value: ['a'] }));
  assert.equal(list.reason, 'breaks_schema');
  await create('typed;env=stage', undefined, { value: { user: 'a' } });
});

test('memberships, rules, moves of collections and files keep their users too', async () => {
  await create('tls/key', inCollection('linux'));
  await compile('web-2', 'tls/key', 'db/password');
  const lost = /tls\/key would fail on m1\/web-2\./u;
  await assertCutOff(change('PUT /masters/m1/minions/web-2', { collections: [] }), lost);
  await assertCutOff(change('PATCH /collections/web', { parent_id: null }), lost);
  assert.notEqual((await change('DELETE /collections/web')).reason, 'breaks_lookups');
  await assertCutOff(change('DELETE /collections/m1.secrets/rule'), /db\/password would fail on m1\/web-2/u);
  await create('tls/cert', inCollection('linux'));
  await compile('web-2', 'tls/key', 'tls/cert');
  assert.match(
    await assertCutOff(change('PUT /masters/m1/minions/web-2', { collections: [] }), /tls\/key/u),
    /tls\/cert/u,
  );
  await create('tls/cert', inCollection('monitoring'));
  await create('tls/key', inCollection('monitoring'));
  await assertChanged('PUT /masters/m1/minions/web-2', { collections: ['monitoring'] });

  await sendOk(admin, 'POST /repositories', { id: 'main', owns: [{ kind: 'all' }] });
  const pulled = await fetch(`${admin.url}/estate-files?repository=main`, {
    headers: { authorization: `Bearer ${admin.token}` },
  });
  const [{ seen }, ...stored] = (await pulled.text())
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  const files = stored.map((record) =>
    record.id === 'web-2' ? { ...record, collections: ['web'] } : record,
  );
  const head = { kind: 'head', records: files.length, seen, repository: 'main', commit: '1'.repeat(40) };
  await create('metrics', inCollection('monitoring'));
  await compile('web-2', 'metrics');
  assertRefused(
    await sendLines('/estate-files/apply', [head, ...files]),
    422,
    /metrics would fail on m1\/web-2.*--force/u,
  );
  const applied = await sendLines('/estate-files/apply?force=true', [head, ...files]);
  assert.equal(applied.status, 200, JSON.stringify(applied));
});

test('a proposal is refused once its secret has gained a user', async () => {
  const proposal = await change(`DELETE /pillars/${await create('late')}?propose=true`);
  await compile('db-1', 'late');
  assertRefused(await apply(admin, proposal.id), 409, /late would fail on m1\/db-1/u);
});

test('a minion with an incomplete record uses everything, unless it is new', async () => {
  const pid = await create('old');
  await sendOk(admin, 'PUT /masters/m1/minions/db-2', { collections: [] }, IF_ABSENT);
  await voidSecretUses(store, await readClock(store));
  await sendOk(admin, 'PUT /masters/m1/minions/web-new', { collections: ['web'] }, IF_ABSENT);
  await compile('web-1');
  await compile('web-2');
  await assertCutOff(change(`DELETE /pillars/${pid}`), /m1\/db-2 \(assumed\)\./u);
  await compile('db-2');
  await assertCutOff(change(`DELETE /pillars/${pid}`), /old would fail on m1\/db-1 \(assumed\)\./u);
  assert.equal(((await sendOk(admin, `GET /pillars/${pid}/reach`)).lookup as JsonRow).assumed_users, 1);
  await create('old', onHost('db-1'));
  await assertChanged('PUT /masters/m1/minions/web-new', { collections: [] });
  await assertChanged(`DELETE /pillars/${pid}`);
});

test('a team and a scoped role learn only about the minions and secrets that they may see', async () => {
  const web = await teams.createMember('web');
  const pid = await create('shop', inCollection('web'));
  await assertChanged('PUT /masters/m1/minions/db-1', { collections: ['db', 'web'] });
  await compile('db-1', 'shop');
  assert.doesNotMatch(
    await assertCutOff(change(`DELETE /pillars/${pid}`, undefined, web), /may not see/u),
    /db-1/u,
  );
  await compile('web-1', 'shop');
  await assertCutOff(change(`DELETE /pillars/${pid}`, undefined, web), /shop would fail on m1\/web-1\./u);
  assert.deepEqual(((await sendOk(web, `GET /pillars/${pid}/reach`)).lookup as JsonRow).minions, [
    'm1/web-1',
  ]);

  const narrow = await createToken(admin, 'narrow', {
    role: 'editor',
    collections: ['web'],
    name_prefixes: [PREFIX],
  });
  assertRefused(await change(`DELETE /pillars/${pid}?force=true`, undefined, narrow), 403, /all names/u);

  await voidSecretUses(store, await readClock(store));
  const probe = async (name: string) =>
    String(
      (await sendAs(web, 'POST /pillars', draft(`${name};env=prod`, inCollection('web')))).detail,
    ).replace(name, '');
  assert.equal(await probe('web/api_key'), await probe('web/no_such_key'));

  for (const name of ['idle', 'busy'])
    await sendOk(admin, 'POST /pillars?force=true', draft(`${name};env=stage`));
  await compile('web-1', 'busy;env=stage');
  await sendOk(web, 'POST /pillars', draft('idle', inCollection('web')));
  await assertCutOff(sendAs(web, 'POST /pillars', draft('busy', inCollection('web'))), /may not see/u);
});

test('replacing a secret in a large scope finds its users without comparing the other minions', async () => {
  const ids = Array.from({ length: 60 }, (_, i) => `zone-${100 + i}`);
  await sendOk(admin, 'POST /collections', { id: 'zone', name: 'zone' });
  const minions = ids.map((id) => ({ kind: 'minion', master: 'm1', id, collections: ['zone'] }));
  assert.equal((await sendLines('/import', minions)).status, 200);
  const pid = await create('zone/key', inCollection('zone'));
  await create('zone/url', inCollection('zone'), { outline: { '!secret-ref': `${PREFIX}zone/key` } });
  await voidSecretUses(store, await readClock(store));
  for (const id of ids.slice(0, 57)) await compile(id);
  await compile('zone-158', 'zone/key');
  await compile('zone-159', 'zone/url');
  await compile('web-1', 'zone/key');
  const body = { outline: { '!secret': 'new' } };
  const { affected, lookup } = (await sendOk(admin, `PUT /pillars/${pid}/outline`, body, OUTCOME))
    .outcome as JsonRow;
  const audience = (await sendOk(admin, `GET /pillars/${pid}/reach`)).lookup as JsonRow;
  assert.deepEqual([audience.reached, audience.users, audience.assumed_users], [60, 2, 1]);
  assert.deepEqual([affected, lookup], [undefined, audience]);
});

test('the check for lost lookups reads only the minions that may use the secret', async () => {
  const pid = await create('zone/spare', inCollection('zone'));
  await compile('zone-156', 'zone/spare');
  await compile('web-1', 'zone/spare');
  const { watched, read } = watchUseReads();
  const losses = await findLookupLosses(watched, await createReferenceCache(store)(), [
    { kind: 'pillar.delete', pid, expectTick: undefined },
  ]);
  assert.deepEqual(
    losses.map(({ minion, isAssumed }) => `${minion} ${isAssumed}`),
    ['m1/zone-156 false', 'm1/zone-157 true'],
  );
  assert.deepEqual(read, ['zone-156', 'zone-157']);
});

test('a new, renamed, moved or deleted secret in a large scope is compared only if another scope has its name', async () => {
  const describe = async (request: string, body?: object) => {
    const headers = request === 'POST /pillars' ? { prefer: 'outcome' } : OUTCOME;
    const { pid, outcome } = await sendOk(admin, request, body, headers);
    const { affected, lookup } = outcome as JsonRow;
    return { pid, counts: [(affected as JsonRow | undefined)?.count, (lookup as JsonRow).reached] };
  };
  await compile('zone-157');
  const { pid, counts } = await describe('POST /pillars', draft('zone/new', inCollection('zone')));
  assert.deepEqual(counts, [undefined, 60]);
  for (const [request, body, reached] of [
    [`POST /pillars/${pid}/rename`, { name: `${PREFIX}zone/newer` }, 60],
    [`POST /pillars/${pid}/move`, onHost('zone-100'), 1],
  ] as const)
    assert.deepEqual((await describe(request, body)).counts, [undefined, reached]);
  const rival = await describe('POST /pillars', draft('zone/newer', inCollection('zone')));
  assert.deepEqual(rival.counts, [59, 59]);
  assert.deepEqual((await describe(`DELETE /pillars/${rival.pid}`)).counts, [undefined, 59]);
});

test('a large audience is summed up from its possible users, its overrides and one other minion of each master', async () => {
  const ids = Array.from({ length: 450 }, (_, i) => `farm-${100 + i}`);
  await sendOk(admin, 'POST /masters', { id: 'm2', envs: ['lab'] });
  for (const id of ['farm', 'barn']) await sendOk(admin, 'POST /collections', { id, name: id });
  const minions = [
    ...ids.map((id) => ({ master: 'm1', id, collections: id < 'farm-547' ? ['farm'] : ['farm', 'barn'] })),
    ...['far-1', 'far-2'].map((id) => ({ master: 'm2', id, collections: ['farm'] })),
  ];
  const records = minions.map((minion) => ({ kind: 'minion', ...minion }));
  assert.equal((await sendLines('/import', records)).status, 200);
  const [pillar] = await store.pickPillars({ pid: [await create('farm/key', inCollection('farm'))] });
  assert.ok(pillar);
  await compileAll(minions, []);
  await compile('farm-540', 'farm/key');
  const read = new Set<string>();
  const openView = async () => {
    const view = await store.openView();
    const pickPillars: typeof view.pickPillars = (selector) => {
      for (const scope of 'pillarenv' in selector ? selector.pillarenv : [])
        if (scope.startsWith('minion_id:')) read.add(scope);
      return view.pickPillars(selector);
    };
    return { ...view, pickPillars };
  };
  const recipients = await createPillarRecipientReader(store, pillar);
  const summarize = async (limit: number, canRead = (_: Place) => true) => {
    read.clear();
    const deps = { store: { ...store, openView }, references: createReferenceCache(store), canRead };
    return (await readLookupReach(deps, pillar, recipients, { after: undefined, limit })).summary;
  };
  const assertSummary = async (reached: number, beyondFirstPage: number) => {
    const summary = await summarize(1);
    assert.deepEqual([summary?.reached, summary?.minions], [reached, ['m1/farm-540']]);
    assert.equal(read.size, KEYS_PER_QUERY + beyondFirstPage);
    assert.deepEqual(summary, await summarize(ids.length * 2));
    const canRead = (place: Place) => !('tgtId' in place && place.tgtId?.startsWith('farm-3'));
    assert.deepEqual(await summarize(1, canRead), await summarize(ids.length * 2, canRead));
  };
  await assertSummary(452, 2);
  await create('farm/key', inCollection('barn'));
  await create('farm/key', onHost('farm-500'));
  await assertSummary(448, 6);
  await create('farm/key', { tgt_type: 'root' });
  await assertSummary(448, 252);
});

test('a minion that is renamed or moved keeps the secrets that it uses', async () => {
  const move = (from: string, to: object, query = '') => change(`POST /masters/${from}/move${query}`, to);
  await sendOk(admin, 'POST /masters', { id: 'm3', envs: ['stage'] });
  await sendOk(admin, 'POST /masters', { id: 'm4', envs: [] });
  await sendOk(admin, 'POST /collections', { id: 'staging', name: 'staging' });
  await assertChanged('PUT /collections/staging/rule', {
    field: 'minion_id',
    op: 'glob',
    pattern: 'stage-*',
  });
  await sendOk(admin, 'PUT /masters/m1/minions/stage-1', { collections: [] }, IF_ABSENT);
  await compile('stage-1');
  await create('bank/key', { tgt_type: 'root' });
  await create('bank/key', inCollection('staging'));
  await create('bank/own', onHost('stage-1'));
  const recipe = { '!generate': { type: 'password', per: 'minion' } };
  await create('bank/generated', inCollection('staging'), { outline: recipe });
  await compile('stage-1', 'bank/key', 'bank/own', 'bank/generated');
  await assertCutOff(
    move('m1/minions/stage-1', { id: 'qa-1' }),
    /bank\/key would fall back to a wider value on m1\/stage-1/u,
  );
  assert.equal((await move('m1/minions/stage-1', { id: 'stage-2' })).detail, undefined);

  await create('bank/url;env=stage', inCollection('staging'));
  await compile('stage-2', 'db/password');
  await assertCutOff(move('m1/minions/stage-2', { master: 'm3' }), /db\/password would fail on m1\/stage-2/u);
  await create('db/password', onHost('stage-2'));
  await compile('stage-2', 'bank/key', 'bank/own', 'bank/url;env=stage');
  assert.equal((await move('m1/minions/stage-2', { master: 'm3' })).detail, undefined);
  await compileAll([{ master: 'm3', id: 'stage-2' }], ['bank/url;env=stage']);
  await assertCutOff(move('m3/minions/stage-2', { master: 'm4' }), /bank\/url in stage would fail/u);
  assert.equal((await move('m3/minions/stage-2', { master: 'm4' }, '?force=true')).detail, undefined);

  await compileAll([{ master: 'm4', id: 'stage-2' }], ['bank/key']);
  const { id } = await move('m4/minions/stage-2', { id: 'stage-3' }, '?propose=true');
  assert.equal((await sendOk(admin, `GET /proposals/${id}/effects`)).problem, undefined);
  await assertCutOff(move('m4/minions/stage-2', { id: 'qa-1' }, '?propose=true'), /bank\/key/u);
});

test('a move that loses nothing needs no force, and neither does a deletion', async () => {
  await sendOk(admin, 'POST /masters', { id: 'm5', envs: [] });
  await sendOk(admin, 'POST /collections', { id: 'm5.secrets', name: 'Secrets of m5' });
  await assertChanged('PUT /collections/m5.secrets/rule', { field: 'master', op: 'eq', value: 'm5' });
  await create('both/key');
  await create('both/key', inCollection('m5.secrets'));
  await create('m1-only/key');
  for (const id of ['unseen', 'idle', 'served', 'late', 'retired'])
    await sendOk(admin, `PUT /masters/m1/minions/${id}`, { collections: [] }, IF_ABSENT);
  await create('retired/key', onHost('retired'));
  await compile('idle');
  await compile('served', 'both/key');
  await compile('retired', 'm1-only/key');
  await create('idle/key;env=stage', onHost('idle'));
  for (const id of ['unseen', 'idle', 'served'])
    await assertChanged(`POST /masters/m1/minions/${id}/move`, { master: 'm5' });

  const proposal = await change('POST /masters/m1/minions/late/move?propose=true', { master: 'm5' });
  await compile('late', 'm1-only/key');
  assertRefused(await apply(admin, proposal.id), 409, /m1-only\/key would fail on m1\/late/u);
  await assertChanged('DELETE /masters/m1/minions/late');

  await using folder = await tempDir('moves');
  const env = { COLONNADE_URL: admin.url, COLONNADE_TOKEN: String(admin.token), HOME: folder.path };
  const run = (line: string) => runInProcess(line.split(' '), { env, cwd: folder.path });
  assert.match((await run('minion move m1 retired m5')).stderr, /would fail on m1\/retired.*--force/su);
  assert.equal((await run('minion move m1 retired m5 --force')).code, 0);
});

test("a protection holds a change to an environment's value, and to its master's environments", async () => {
  const pid = await create('zone/token;env=stage', inCollection('zone'));
  await createToken(admin, 'lead', 'editor');
  await sendOk(admin, 'PUT /protections/zone', { collection: 'zone', approvers: ['lead'] }, IF_ABSENT);
  const writes = [
    [`PUT /pillars/${pid}/outline`, { outline: { '!secret': 'new' } }],
    ['PUT /masters/m1', { envs: ['prod'], on_unknown_minion: 'register' }],
  ] as const;
  for (const [request, body] of writes) {
    assert.equal((await change(`${request}?force=true`, body)).reason, 'held');
    const { id } = await change(`${request}?force=true&propose=true`, body);
    assert.match(
      JSON.stringify(await sendOk(admin, `GET /proposals/${id}/effects`)),
      /zone\/token;env=stage/u,
    );
  }
});

test('a preview of memberships says if the caller may not save them', async () => {
  const body = { minions: [{ master: 'm1', minion_id: 'web-1', collections: ['web', 'monitoring'] }] };
  const viewer = await createToken(admin, 'onlooker', 'viewer');
  const preview = async (user: ApiUser) =>
    String((await sendOk(user, 'POST /minions/preview', body)).warnings);
  assert.match(await preview(viewer), /you can't save this yourself: .*minion:write/u);
  assert.doesNotMatch(await preview(admin), /minion:write/u);
});
