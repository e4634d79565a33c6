import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ProposalState, rootTarget } from '@colonnade/contracts';
import { type EstateStore, openSqliteStore, serializeProposedWrite } from '@colonnade/estate-store';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import { createPillar, writeTick } from '@colonnade/test-support/estate-store/harness';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain } from '@colonnade/value';
import type { Estate } from '../estate/estate.ts';
import { parseProposal } from '../estate/stored-proposals.ts';
import { findDriftWarnings } from '../git/drift-warnings.ts';
import { addSecretsToReason } from '../git/file-secrets.ts';
import { createSecretSupplierLookup } from '../git/suppliers.ts';
import { listSealedIds } from '../secrets/sealed-ids.ts';
import { closeExpiredProposals, closeReplacedProposals, removeEndedProposals } from './cleanup.ts';
import { createUnacknowledgedEmergencyCheck } from './emergencies.ts';
import { compareWithCurrent } from './outdated.ts';
import { buildProposalWrite, newProposalId, type Proposal } from './proposal.ts';

const daysAgo = (days: number) => Date.now() - days * 86_400_000;

async function openEstate(stack: AsyncDisposableStack) {
  const { path } = stack.use(await tempDir('upkeep'));
  const store = stack.use(await openSqliteStore({ path: `${path}/estate.sqlite` }));
  const write: Estate['write'] = async ({ by, mutations }) => ({
    ...(await store.write({ by, mutations, events: [], atMs: 1 })),
    atMs: 1,
  });
  /** Stores a proposal that was made, and perhaps ended, this many days ago. */
  async function addProposal(
    reason: string,
    state: ProposalState,
    createdDaysAgo: number,
    endedDaysAgo?: number,
    overrides: Partial<Proposal> = {},
    content?: string,
  ): Promise<void> {
    const proposal = {
      id: newProposalId(daysAgo(createdDaysAgo)),
      state,
      pids: [],
      tick: 0,
      reason,
      protections: [],
      author: { tokens: [{ id: 'ann', sub: 'ann', tick: 1 }] },
      expiresAtMs: daysAgo(createdDaysAgo - 7),
      ended: endedDaysAgo === undefined ? undefined : { by: 'lead', atMs: daysAgo(endedDaysAgo) },
      ...overrides,
    } as unknown as Proposal;
    await write({
      by: 'ann',
      ...buildProposalWrite(proposal, { type: 'proposal.created', by: 'ann' }, content),
    });
  }
  return { store, write, add: addProposal };
}

test('removes only the proposals that ended before the given time', async () => {
  await using stack = new AsyncDisposableStack();
  const { store, write, add } = await openEstate(stack);
  await add('applied long ago', 'applied', 60, 59);
  await add('closed by a purge', 'closed', 58);
  await add('acknowledged long ago', 'overridden', 57, 56);
  await add('not acknowledged', 'overridden', 55);
  await add('acknowledged lately', 'overridden', 54, 2);
  await add('open', 'open', 53);
  await add('closed lately', 'closed', 3, 2);
  await removeEndedProposals({ store, write }, daysAgo(30), new AbortController().signal);
  const { rows } = await store.listProposals(undefined, { after: undefined, limit: 10 });
  assert.deepEqual(
    rows.map((row) => parseProposal(row).reason),
    ['closed lately', 'open', 'acknowledged lately', 'not acknowledged'],
  );
});

test('a closed proposal loses its values after 30 days, and an expired one keeps them', async () => {
  await using stack = new AsyncDisposableStack();
  const { store, write, add } = await openEstate(stack);
  const content = '{"mutations":[],"events":[]}';
  await add('closed long ago', 'closed', 35, 31, {}, content);
  await add('closed lately', 'closed', 34, 29, {}, content);
  await add('expired', 'open', 33, undefined, {}, content);
  await closeExpiredProposals({ store, write }, { trustedNowMs: Date.now } as DateGuard);
  const { rows } = await store.listProposals('closed', { after: undefined, limit: 10 });
  const kept = await Promise.all(rows.map(({ id }) => store.getKeptProposalContent(id)));
  assert.deepEqual(kept, [content, content, undefined]);
});

test('a closed proposal loses a plain value once the estate has a secret in its place', async () => {
  await using stack = new AsyncDisposableStack();
  const { store, add } = await openEstate(stack);
  const toContent = (name: string) =>
    serializeProposedWrite({ mutations: [createPillar(`new-${name}`, { name })], events: [] });
  await add('became a secret', 'closed', 3, 1, {}, toContent('pin'));
  await add('stayed plain', 'closed', 2, 1, {}, toContent('motd'));
  await writeTick(store, createPillar('pin', { value: 'sealed', isSecret: true }), createPillar('motd'));
  const { rows } = await store.listProposals('closed', { after: undefined, limit: 10 });
  const kept = await Promise.all(rows.map(({ id }) => store.getKeptProposalContent(id)));
  assert.deepEqual(kept, [toContent('motd'), undefined]);
});

test('a proposal keeps no plain value whose place a secret had while it was open', async () => {
  await using stack = new AsyncDisposableStack();
  const { store, write, add } = await openEstate(stack);
  const secret = { value: 'sealed', isSecret: true };
  const remove = (pid: string) => writeTick(store, { kind: 'pillar.delete', pid, expectTick: undefined });
  await writeTick(store, createPillar('earlier', secret));
  await remove('earlier');
  const since = (await store.getVersion('earlier'))?.tick;
  const toContent = (...names: string[]) =>
    serializeProposedWrite({
      mutations: names.map((name) => createPillar(`new-${name}`, { name })),
      events: [],
    });
  await add('expired', 'open', 8, undefined, { since }, toContent('moved', 'deleted', 'earlier', 'plain'));
  await writeTick(
    store,
    createPillar('moved', secret),
    createPillar('deleted', secret),
    createPillar('plain'),
  );
  const place = { ...rootTarget, name: 'elsewhere' };
  const { tick: created } = (await store.getPillar('moved')) ?? assert.fail();
  await writeTick(store, {
    kind: 'pillar.move',
    pid: 'moved',
    expectTick: created,
    place,
    value: 'sealed',
  });
  await remove('deleted');
  // The secrets' versions are now beyond the first page of the scope's history.
  await writeTick(store, ...Array.from({ length: 100 }, (_, i) => createPillar(`later-${i}`)));
  await closeExpiredProposals({ store, write }, { trustedNowMs: Date.now } as DateGuard);
  const { rows } = await store.listProposals('closed', { after: undefined, limit: 1 });
  assert.equal(await store.getKeptProposalContent(rows[0]?.id ?? ''), toContent('earlier', 'plain'));
});

for (const [action, mutation] of [
  ['sealing', { kind: 'pillar.update', pid: 'pin', expectTick: undefined, value: 'sealed', isSecret: true }],
  ['purging', { kind: 'pillar.purge', pid: 'pin', expectTick: undefined }],
] as const)
  test(`${action} a pillar closes and erases an open proposal to create it with a plain value`, async () => {
    await using stack = new AsyncDisposableStack();
    const { store, add } = await openEstate(stack);
    const propose = (reason: string, days: number, record: Parameters<typeof createPillar>[1]) => {
      const content = serializeProposedWrite({ mutations: [createPillar('new', record)], events: [] });
      return add(reason, 'open', days, undefined, {}, content);
    };
    await propose('plain', 3, { name: 'pin' });
    await propose('secret', 2, { name: 'pin', value: 'sealed', isSecret: true });
    await propose('other', 1, { name: 'motd' });
    await writeTick(store, createPillar('pin', { name: 'pin' }));
    await writeTick(store, mutation);
    const { rows } = await store.listProposals(undefined, { after: undefined, limit: 10 });
    assert.deepEqual(
      rows.map(({ state }) => state),
      ['open', 'open', 'closed'],
    );
    assert.equal(await store.getKeptProposalContent(rows[2]?.id ?? ''), undefined);
  });

test('the health check does not read acknowledged emergencies again, and misses no other', async () => {
  await using stack = new AsyncDisposableStack();
  const { store, add } = await openEstate(stack);
  for (const days of [50, 40, 30]) await add('acknowledged', 'overridden', days, days);
  await add('old', 'overridden', 20);
  let rowsRead = 0;
  const listProposals: EstateStore['listProposals'] = async (...args) => {
    const page = await store.listProposals(...args);
    rowsRead = page.rows.length;
    return page;
  };
  const checkEmergencies = createUnacknowledgedEmergencyCheck({ listProposals });
  assert.deepEqual([(await checkEmergencies()).length, rowsRead], [1, 4]);
  await add('new', 'overridden', 0);
  assert.deepEqual([(await checkEmergencies()).length, rowsRead], [2, 2]);
});

test('a proposal is outdated once the key version of its secrets is barred', async () => {
  await using stack = new AsyncDisposableStack();
  const { store } = await openEstate(stack);
  const value = fromPlain({ $enc: { kid: 'v1' } });
  const record = { pid: 'new', ...rootTarget, name: 'db', value, isSecret: true };
  const content = { mutations: [{ kind: 'pillar.create', record }], events: [], isForced: false } as const;
  const getOutdatedReason = async () =>
    (await compareWithCurrent(store, {} as Proposal, content)).outdated?.why;
  assert.equal(await getOutdatedReason(), undefined);
  await store.closeKids(['v1']);
  assert.equal(await getOutdatedReason(), 'its secrets are encrypted with the barred key version v1');
});

const SECRET = {
  pid: 'key',
  ...rootTarget,
  name: 'key',
  value: fromPlain({ $enc: { kid: 'v1', ct_b64: 'AA' } }),
  isSecret: true,
};

test('a secret is traced to the person who proposed or wrote it, and its proposal ends as used', async () => {
  await using stack = new AsyncDisposableStack();
  const { store, write, add } = await openEstate(stack);
  const mutations = [{ kind: 'pillar.create', record: SECRET }] as const;
  const { clock } = await store.write({ by: 'eve', mutations, events: [], atMs: 1 });
  const { id } = listSealedIds(SECRET)[0] ?? assert.fail();
  const find = (fieldId: string) =>
    createSecretSupplierLookup(store)({ pid: 'key', tick: clock.tick }, fieldId);
  assert.equal((await find(id))?.tokens[0].sub, 'eve');
  assert.equal(await find('unknown'), undefined);

  await add('a key', 'open', 1, undefined, {
    sealed: { pillarenv: 'base', name: 'key', fields: [{ id, path: '' }] },
  });
  const telemetry = { jobFailed: (_: string, error: unknown) => assert.ifError(error) };
  await closeReplacedProposals(
    { estate: { store, write }, telemetry },
    { repository: 'main', commit: 'abc', by: 'lead', atMs: 1 },
  );
  const { rows } = await store.listProposals('closed', { after: undefined, limit: 10 });
  assert.deepEqual(
    rows.map((row) => parseProposal(row).ended?.how),
    ['used'],
  );
  const restored = { op: 'restore', supplier: await find(id) };
  assert.equal(addSecretsToReason('Revert', [restored] as never), 'Revert, with a restored secret from ann');

  const value = fromPlain({ $enc: { kid: 'v1', ct_b64: 'BB' } });
  const place = { ...rootTarget, name: 'moved' };
  const move = { kind: 'pillar.move', pid: 'key', expectTick: clock.tick, place, value } as const;
  const { tick } = (await store.write({ by: 'ada', mutations: [move], events: [], atMs: 2 })).clock;
  const movedId = listSealedIds({ value, isSecret: true })[0]?.id ?? assert.fail();
  assert.equal(
    (await createSecretSupplierLookup(store)({ pid: 'key', tick }, movedId))?.tokens[0].sub,
    'ann',
  );
});

test('a proposal warns of drift only if a repository owns its pillar', async () => {
  await using stack = new AsyncDisposableStack();
  const { store } = await openEstate(stack);
  const getWarnings = () => findDriftWarnings(store, [{ before: undefined, after: SECRET }]);
  assert.deepEqual(await getWarnings(), []);
  const record = { id: 'main', owner: 'admin', owns: [{ kind: 'all' } as const], trusts: [] };
  await store.write({
    by: 'admin',
    mutations: [{ kind: 'repository.put', expect: 'absent', record }],
    events: [],
    atMs: 1,
  });
  const [anonymous] = await findDriftWarnings(store, [{ before: undefined, after: SECRET }], false);
  assert.match(anonymous?.detail ?? '', /^a repository owns/u);
  assert.match(
    (await getWarnings())[0]?.detail ?? '',
    /the repository main owns key, so applying this causes drift/u,
  );
});
