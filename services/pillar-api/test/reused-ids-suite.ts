// The history of a deleted record stays with its team, whoever reuses its ID.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { openSqliteStore } from '@colonnade/estate-store';
import { type ApiWorld, startApiWorld } from '@colonnade/test-support/pillar-api/harness';
import {
  type ApiUser,
  apply,
  approve,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';

export function defineReusedIdTests(prepareEnv?: () => Promise<Record<string, string>>): void {
  let world: ApiWorld;
  let admin: ApiUser;
  let db: ApiUser;
  let vendor: ApiUser;
  /** Has the vendor's roles, and can also view the whole estate. */
  let viewer: ApiUser;

  before(async () => {
    world = await startApiWorld({ env: { ...(await prepareEnv?.()), DENIALS_PER_MINUTE: '1000' } });
    admin = { url: world.api.url, token: world.adminToken };
    await createCollection('linux');
    for (const id of ['db', 'vendor']) await createCollection(id, 'linux');
    db = await createMember('db');
    vendor = await createMember('vendor');
    viewer = await createMember('vendor', { roles: ['viewer'] });
  });
  after(() => world[Symbol.asyncDispose]());

  async function createMember(team: string, extra = {}): Promise<ApiUser> {
    const scoped_roles = ['editor', 'secret-reader'].map((role) => ({ role, collections: [team] }));
    const { token } = await sendOk(admin, 'POST /tokens', { sub: team, scoped_roles, ...extra });
    return { url: admin.url, token };
  }
  const createCollection = (id: string, parent_id?: string) =>
    sendOk(admin, 'POST /collections', { id, name: id, ...(parent_id && { parent_id }) });
  const remove = (path: string) => sendOk(admin, `DELETE ${path}`, undefined, IF_MATCH_ANY);
  const inCollection = (collection_id: string) => ({ tgt_type: 'collection', collection_id });
  const createSecret = (id: string, query = '') =>
    sendOk(admin, `POST /pillars${query}`, {
      ...inCollection(id),
      name: 'password',
      value: 'old',
      is_secret: true,
    });
  const restore = (user: ApiUser, { pid, clock }: JsonRow, conditions: object = IF_ABSENT) =>
    sendAs(user, `POST /pillars/${pid}/restore`, { tick: clock }, conditions);

  async function createDeletedSecret(id: string, parent = 'db'): Promise<JsonRow> {
    await createCollection(id, parent);
    const secret = await createSecret(id);
    await remove(`/pillars/${secret.pid}`);
    return secret;
  }
  async function recreate(id: string, parent: string): Promise<void> {
    await remove(`/collections/${id}`);
    await createCollection(id, parent);
  }
  async function assertVisible(user: ApiUser, { pid, clock }: JsonRow, expected: boolean): Promise<void> {
    const deleted = (await sendOk(user, 'GET /history/deleted')).items as JsonRow[];
    const results: unknown[] = [deleted.some((pillar) => pillar.pid === pid)];
    for (const path of ['versions', `versions/${clock}`, 'diff'])
      results.push((await sendAs(user, `GET /pillars/${pid}/${path}`)).status);
    assert.deepEqual(results, expected ? [true, 200, 200, 200] : [false, 404, 403, 403]);
  }

  test('only the old team and unscoped roles can read the old pillars', async () => {
    const secret = await createDeletedSecret('cache');
    await recreate('cache', 'vendor');
    await assertVisible(vendor, secret, false);
    for (const user of [db, viewer, admin]) await assertVisible(user, secret, true);
  });

  test('a restore needs rights to both the old collection and the new one', async () => {
    const secret = await createDeletedSecret('queue');
    await recreate('queue', 'vendor');
    for (const user of [vendor, viewer, db]) assert.equal((await restore(user, secret)).status, 403);
    assert.equal((await restore(await createMember('linux'), secret)).status, 200);
  });

  test('a team can recreate its collection and restore its secrets', async () => {
    const secret = await createDeletedSecret('again');
    const owner = await createMember('again');
    for (const parent of ['vendor', 'db']) await recreate('again', parent);
    for (const user of [db, owner]) await assertVisible(user, secret, true);
    assert.equal((await restore(db, secret)).status, 200);
    assert.equal((await sendOk(db, `POST /pillars/${secret.pid}/reveal`)).value, 'old');
  });

  test('a token that names the ID covers the old collection only if it is older than the deletion', async () => {
    const secret = await createDeletedSecret('named');
    const oldOwner = await createMember('named');
    await sendOk(oldOwner, 'GET /whoami');
    await remove('/collections/named');
    const newOwner = await createMember('named');
    await assertVisible(newOwner, secret, false);
    await createCollection('named', 'db');
    await assertVisible(newOwner, secret, false);
    assert.equal((await restore(newOwner, secret)).status, 403);
    await assertVisible(oldOwner, secret, true);
    assert.equal((await restore(oldOwner, secret)).status, 200);
  });

  test("a token that names a reused parent doesn't cover the old parent's children", async () => {
    await createCollection('upper');
    const secret = await createDeletedSecret('lower', 'upper');
    for (const id of ['lower', 'upper']) await remove(`/collections/${id}`);
    await createCollection('upper');
    await assertVisible(await createMember('upper'), secret, false);
  });

  test('a moved collection takes its history along', async () => {
    const secret = await createDeletedSecret('moved');
    await sendOk(admin, 'PATCH /collections/moved', { parent_id: 'vendor' }, IF_MATCH_ANY);
    await assertVisible(vendor, secret, true);
    await assertVisible(db, secret, false);
    await recreate('moved', 'vendor');
    assert.equal((await restore(vendor, secret)).status, 200);
  });

  test("reusing the parent's ID as well gains nothing", async () => {
    await createCollection('parent', 'db');
    const secret = await createDeletedSecret('child', 'parent');
    await remove('/collections/child');
    await recreate('parent', 'vendor');
    await createCollection('child', 'parent');
    await assertVisible(vendor, secret, false);
    await assertVisible(db, secret, true);
  });

  for (const destination of ['vendor', 'same'])
    test(`a pillar that is handed over to the ${destination} collection leaves its old secrets behind`, async () => {
      const id = `handed-${destination}`;
      await createCollection(id, 'db');
      const secret = await createSecret(id);
      const path = `/pillars/${secret.pid}`;
      await sendOk(admin, `POST ${path}/replace`, { value: 'new' }, IF_MATCH_ANY);
      await sendOk(admin, `POST ${path}/move`, inCollection('db'), IF_MATCH_ANY);
      await recreate(id, 'vendor');
      await sendOk(
        admin,
        `POST ${path}/move`,
        inCollection(destination === 'same' ? id : destination),
        IF_MATCH_ANY,
      );
      for (const user of [viewer, vendor])
        assert.equal((await restore(user, secret, IF_MATCH_ANY)).status, 403);
      assert.equal(((await sendOk(vendor, `GET ${path}/versions`)).items as JsonRow[]).length, 1);
      assert.equal((await restore(admin, secret, IF_MATCH_ANY)).status, 200);
    });

  test('a secret that was proposed for the old collection cannot be revealed', async () => {
    await createCollection('proposed', 'db');
    const { id } = await createSecret('proposed', '?propose=true');
    const [secret] = (await sendOk(admin, `GET /proposals/${id}/effects`)).secrets as JsonRow[];
    const reveal = `POST /pillars/${secret?.pid}/reveal?proposal=${id}`;
    await sendOk(db, reveal);
    await recreate('proposed', 'vendor');
    assert.equal((await sendAs(viewer, reveal)).status, 403);
    await sendOk(admin, reveal);
  });

  async function assertProposalStaysSecret({ pid }: JsonRow, { id }: JsonRow): Promise<void> {
    const reveal = `POST /pillars/${pid}/reveal?proposal=${id}`;
    for (const user of [vendor, viewer]) assert.equal((await sendAs(user, reveal)).status, 403);
    assert.equal((await sendOk(await createMember('linux'), reveal)).value, 'old');
  }

  test('an unapproved move out of the old collection reveals nothing', async () => {
    await createCollection('source', 'db');
    await createCollection('destination', 'vendor');
    const secret = await createSecret('source');
    const path = `/pillars/${secret.pid}`;
    const proposal = await sendOk(
      admin,
      `POST ${path}/move?propose=true`,
      inCollection('destination'),
      IF_MATCH_ANY,
    );
    await remove(path);
    await recreate('source', 'vendor');
    await assertProposalStaysSecret(secret, proposal);
  });

  test('an unapproved restore into the new collection reveals nothing', async () => {
    const secret = await createDeletedSecret('pending');
    await recreate('pending', 'vendor');
    const request = `POST /pillars/${secret.pid}/restore?propose=true`;
    await assertProposalStaysSecret(secret, await sendOk(admin, request, { tick: secret.clock }, IF_ABSENT));
  });

  for (const destination of ['vendor', 'same'])
    test(`an unapproved restore onto a pillar that went to the ${destination} collection reveals nothing`, async () => {
      const id = `undone-${destination}`;
      await createCollection(id, 'db');
      await createCollection(`${id}-new`, 'vendor');
      const secret = await createSecret(id);
      const path = `/pillars/${secret.pid}`;
      await sendOk(admin, `POST ${path}/replace`, { value: 'new' }, IF_MATCH_ANY);
      await sendOk(admin, `POST ${path}/move`, inCollection('db'), IF_MATCH_ANY);
      await recreate(id, 'vendor');
      const target = inCollection(destination === 'same' ? id : `${id}-new`);
      const handed = await sendOk(admin, `POST ${path}/move`, target, IF_MATCH_ANY);
      const proposeRestore = (user: ApiUser, { clock }: JsonRow) =>
        sendOk(user, `POST ${path}/restore?propose=true`, { tick: clock }, IF_MATCH_ANY);
      await assertProposalStaysSecret(secret, await proposeRestore(admin, secret));

      await sendOk(vendor, `POST ${path}/replace`, { value: 'newer' }, IF_MATCH_ANY);
      const own = await proposeRestore(vendor, handed);
      assert.equal((await sendOk(vendor, `POST ${path}/reveal?proposal=${own.id}`)).value, 'new');
    });

  test("an applied proposal still shows its values to the old collection's team", async () => {
    await createCollection('written', 'db');
    const pillar = await sendOk(db, 'POST /pillars', {
      ...inCollection('written'),
      name: 'a',
      value: 'private',
    });
    const { id } = await sendOk(db, `DELETE /pillars/${pillar.pid}?propose=true`, undefined, IF_MATCH_ANY);
    await approve(admin, id);
    assert.equal((await apply(db, id)).status, 200);
    await recreate('written', 'vendor');
    assert.match(JSON.stringify(await sendOk(db, `GET /proposals/${id}`)), /private/u);
  });

  /** Creates a repository, and returns a function that plans a pillar in the collection `ID-cache` below it. */
  async function createRepository(id: string) {
    await createCollection(id);
    const { clock } = await sendOk(admin, 'POST /repositories', { id, owns: [{ kind: 'collection', id }] });
    return async (form: unknown, seen = clock): Promise<string> => {
      const scope = { kind: 'collection', id: `${id}-cache` };
      const records = [
        { kind: 'head', records: 3, seen, repository: id },
        { kind: 'collection', id, name: id },
        { ...scope, name: scope.id, parent: id },
        { kind: 'pillar', scope, name: 'password', form, hidden: false },
      ];
      return await findPlanProblems(records);
    };
  }

  async function findPlanProblems(records: readonly object[]): Promise<string> {
    const response = await fetch(new URL('/estate-files/plan', admin.url), {
      method: 'POST',
      headers: { authorization: `Bearer ${admin.token}`, 'content-type': 'application/x-ndjson' },
      body: records.map((record) => JSON.stringify(record)).join('\n'),
    });
    const text = await response.text();
    assert.equal(response.status, 200, text);
    return JSON.stringify(JSON.parse(text).problems);
  }

  /** For each kind of scope that a repository can name: how it begins and ends, and how files describe it. */
  const NAMED_SCOPES = {
    collection: (id: string) => ({
      create: () => createCollection(id),
      end: () => remove(`/collections/${id}`),
      target: inCollection(id),
      scope: { kind: 'collection', id },
      records: [{ kind: 'collection', id, name: id }],
    }),
    env: (id: string) => ({
      create: () => sendOk(admin, 'POST /masters', { id, envs: [id] }),
      end: () => remove(`/masters/${id}`),
      target: { tgt_type: 'root', env: id },
      scope: { kind: 'env', id },
      records: [],
    }),
    master: (id: string) => ({
      async create() {
        await sendOk(admin, 'POST /masters', { id });
        await sendOk(admin, `PUT /masters/${id}/minions/one`, { collections: [] }, IF_ABSENT);
      },
      async end() {
        for (const path of ['/minions/one', '']) await remove(`/masters/${id}${path}`);
      },
      target: { tgt_type: 'minion', master: id, minion_id: 'one' },
      scope: { kind: 'minion', master: id, id: 'one' },
      records: [{ kind: 'minion', master: id, id: 'one', collections: [] }],
    }),
  };

  for (const [kind, describeScope] of Object.entries(NAMED_SCOPES))
    for (const isReused of [true, false])
      test(`a new repository ${isReused ? 'gets no secrets of a reused' : 'gets the secrets of a live'} ${kind}`, async () => {
        const id = `${kind}-${isReused ? 'reused' : 'live'}`;
        const { create, end, target, scope, records } = describeScope(id);
        const pillar = { ...target, outline: { key: { '!secret': 'old' } } };
        await create();
        const removed = await sendOk(admin, 'POST /pillars', { ...pillar, name: 'removed' });
        await remove(`/pillars/${removed.pid}`);
        // A secret is offered to files only if there is a repository.
        await createRepository(`${id}-other`);
        const { sealed } = await sendOk(admin, 'POST /pillars?propose=true', { ...pillar, name: 'proposed' });
        if (isReused) {
          await end();
          await create();
        }
        const { clock } = await sendOk(admin, 'POST /repositories', { id, owns: [{ kind, id }] });
        const plan = (name: string, form: unknown) =>
          findPlanProblems([
            { kind: 'head', records: records.length + 1, seen: clock, repository: id },
            ...records,
            { kind: 'pillar', scope, name, form, hidden: false },
          ]);
        const key = { '!sealed': (sealed as { fields: JsonRow[] }).fields[0]?.id };
        const offerProblems = await plan('proposed', { key });
        assert.equal(offerProblems === '[]', !isReused, offerProblems);
        const historyProblems = await plan('removed', removed.outline);
        assert.equal(historyProblems.includes('the secret was removed by'), !isReused, historyProblems);
      });

  for (const [kind, describeScope] of Object.entries(NAMED_SCOPES))
    for (const isKept of [true, false])
      test(`a repository ${isKept ? 'keeps the past of its' : 'loses the past of a dropped'} ${kind} when its scopes change`, async () => {
        const id = `${kind}-${isKept ? 'retained' : 'dropped'}`;
        const { create, end, target, scope, records } = describeScope(id);
        const pillar = { ...target, name: 'removed', outline: { key: { '!secret': 'old' } } };
        await create();
        const removed = await sendOk(admin, 'POST /pillars', pillar);
        await sendOk(admin, 'POST /repositories', { id, owns: [{ kind, id }] });
        await remove(`/pillars/${removed.pid}`);
        await end();
        await create();
        const setScopes = (...owns: object[]) =>
          sendOk(admin, `PUT /repositories/${id}`, { owns }, IF_MATCH_ANY);
        const added = { kind: 'collection', id: `${id}-added` };
        await setScopes(added, ...(isKept ? [{ kind, id }] : []));
        await setScopes({ kind, id });
        // An update that changes no scope must keep the ticks too.
        const { clock } = await setScopes({ kind, id });
        const problems = await findPlanProblems([
          { kind: 'head', records: records.length + 1, seen: clock, repository: id },
          ...records,
          { kind: 'pillar', scope, name: 'removed', form: removed.outline, hidden: false },
        ]);
        const found = kind === 'master' ? /the minion was deleted in between/u : /the secret was removed by/u;
        assert.match(problems, isKept ? found : /neither this pillar nor an open proposal/u);
      });

  test('a repository without a team or scopes is refused with the reason missing_field', async () => {
    const { status, field, reason } = await sendAs(admin, 'POST /repositories', { id: 'bare' });
    assert.deepEqual([status, field, reason], [422, 'owns', 'missing_field']);
  });

  test("a repository that reuses an ID gets none of its predecessor's trusts", async () => {
    await createCollection('trusting');
    const repository = { id: 'trusting', owns: [{ kind: 'collection', id: 'trusting' }] };
    await sendOk(admin, 'POST /repositories', {
      ...repository,
      trusts: [{ ci: 'db', may: 'apply', allow: [] }],
    });
    await remove('/repositories/trusting');
    await sendOk(admin, 'POST /repositories', repository);
    assert.deepEqual((await sendOk(admin, 'GET /repositories/trusting')).trusts, []);
  });

  /** No role is scoped to one minion, template or task, so only those who could read the old one get its history. */
  async function assertOnlyTypeCovers(tgt_type: string, secret: JsonRow): Promise<void> {
    const scoped_roles = ['editor', 'secret-reader'].map((role) => ({ role, tgt_types: [tgt_type] }));
    const owner = await createMember(tgt_type, { scoped_roles });
    await assertVisible(vendor, secret, false);
    assert.equal((await restore(vendor, secret)).status, 403);
    assert.equal((await sendAs(admin, `GET /pillars/${secret.pid}`)).status, 404);
    assert.equal((await restore(owner, secret)).status, 200);
  }
  const SECRET = { name: 'password', value: 'old', is_secret: true };

  test("a minion and a master that reuse IDs get none of their predecessors' pillars or credentials", async () => {
    const { create, end, target } = NAMED_SCOPES.master('rebuilt');
    await create();
    const secret = await sendOk(admin, 'POST /pillars', { ...target, ...SECRET });
    const enrollment = await sendOk(admin, 'POST /masters/rebuilt/enrolments');
    await remove(`/pillars/${secret.pid}`);
    await end();
    await create();
    await sendOk(admin, 'PUT /masters/rebuilt/minions/one', { collections: ['vendor'] }, IF_MATCH_ANY);
    assert.ok(!JSON.stringify(await sendOk(admin, 'GET /masters/rebuilt')).includes(String(enrollment.id)));
    await assertOnlyTypeCovers('minion', secret);
  });

  test("a template that reuses an ID gets none of its predecessor's defaults", async () => {
    const create = () => sendOk(admin, 'POST /tasks/templates', { id: 'ship', name: 'Ship', schema: true });
    await create();
    const secret = await sendOk(admin, 'POST /pillars', { tgt_type: 'task_tpl', tgt_id: 'ship', ...SECRET });
    await remove('/tasks/templates/ship');
    await create();
    assert.deepEqual((await sendOk(admin, 'GET /tasks/template/ship/defaults')).items, []);
    await assertOnlyTypeCovers('task_tpl', secret);
  });

  test("a new task cannot choose a deleted task's ID", async () => {
    await NAMED_SCOPES.master('tasked').create();
    await sendOk(admin, 'POST /tasks/templates', { id: 'run', name: 'Run', schema: true });
    const task = { tpl_id: 'run', minions: [{ master: 'tasked', minion_id: 'one' }], pillars: [SECRET] };
    const { id } = await sendOk(admin, 'POST /tasks', task);
    await sendOk(admin, `POST /tasks/${id}/state`, { state: 'failed' });
    await remove(`/tasks/${id}`);
    assert.equal((await sendAs(admin, 'POST /tasks', { ...task, id })).status, 422);
    assert.notEqual((await sendOk(admin, 'POST /tasks', task)).id, id);
  });

  test("a service that reuses an ID gets none of its predecessor's hosts", async () => {
    const create = () => sendOk(admin, 'POST /services', { id: 'shop', types: [] });
    await create();
    const { token } = await sendOk(admin, 'POST /services/shop/enrolments');
    await remove('/services/shop');
    await create();
    assert.deepEqual((await sendOk(admin, 'GET /services/shop/enrolments')).items, []);
    assert.equal((await sendAs({ token, url: admin.url }, 'POST /identity/enrol', {})).status, 401);
  });

  for (const owner of ['own', 'foreign']) {
    const isOwn = owner === 'own';
    const verb = isOwn ? 'can' : 'cannot';

    test(`files ${verb} take a secret that was proposed for their ${owner} predecessor`, async () => {
      const id = `offer-${owner}`;
      const plan = await createRepository(id);
      await createCollection(`${id}-cache`, isOwn ? id : 'db');
      const { sealed } = await createSecret(`${id}-cache`, '?propose=true');
      await recreate(`${id}-cache`, id);
      const problems = await plan({ '!sealed': (sealed as { fields: JsonRow[] }).fields[0]?.id });
      assert.equal(problems === '[]', isOwn, problems);
    });

    test(`files ${verb} find a secret that was removed in their ${owner} predecessor`, async () => {
      const id = `field-${owner}`;
      const plan = await createRepository(id);
      await createCollection(`${id}-cache`, isOwn ? id : 'db');
      const outline = { port: 1, key: { '!secret': 'old' } };
      const { pid } = await sendOk(admin, 'POST /pillars', {
        ...inCollection(`${id}-cache`),
        name: 'password',
        outline,
      });
      const cleaned = await sendOk(
        admin,
        `PUT /pillars/${pid}/outline`,
        { outline: { port: 1 } },
        IF_MATCH_ANY,
      );
      const { outline: form } =
        ((await sendOk(admin, `GET /pillars/${pid}/versions`)).items as JsonRow[])[0] ?? {};
      await remove(`/pillars/${pid}`);
      await recreate(`${id}-cache`, id);
      const problems = await plan(form, (await restore(admin, cleaned)).clock);
      assert.notEqual(problems, '[]');
      assert.equal(problems.includes('the secret was removed by'), isOwn, problems);
    });

    test(`a plan ${verb} show who changed its ${owner} predecessor, and why`, async () => {
      const id = `drift-${owner}`;
      const plan = await createRepository(id);
      const { clock } = await createDeletedSecret(`${id}-cache`, isOwn ? id : 'db');
      await remove(`/collections/${id}-cache`);
      const problems = await plan(1, clock);
      assert.equal(problems.match(/deleted by/gu)?.length, isOwn ? 2 : undefined, problems);
    });
  }

  // The remaining tests open the default SQLite store directly.
  if (prepareEnv !== undefined) return;

  async function trimAllHistory(): Promise<void> {
    await using store = await openSqliteStore({ path: world.storePath });
    const retention = { keep: undefined, beforeMs: Date.now() + 1000 };
    assert.equal((await store.trimHistory(retention, { after: undefined })).next, undefined);
  }

  test('files cannot take a proposed secret after retention has removed their predecessor', async () => {
    const plan = await createRepository('trimmed');
    await createCollection('trimmed-cache', 'db');
    const { sealed } = await createSecret('trimmed-cache', '?propose=true');
    const form = { '!sealed': (sealed as { fields: JsonRow[] }).fields[0]?.id };
    await remove('/collections/trimmed-cache');
    await trimAllHistory();
    assert.notEqual(await plan(form), '[]');
    const { clock } = await createCollection('trimmed-cache', 'trimmed');
    assert.notEqual(await plan(form, clock), '[]');
  });

  test('files can still take a secret that was proposed for their own collection after retention', async () => {
    const plan = await createRepository('kept');
    await createCollection('kept-cache', 'kept');
    const { sealed } = await createSecret('kept-cache', '?propose=true');
    const { clock } = await createCollection('unrelated');
    await trimAllHistory();
    assert.equal(await plan({ '!sealed': (sealed as { fields: JsonRow[] }).fields[0]?.id }, clock), '[]');
  });

  test('an unapproved restore reveals nothing after retention has removed the pillar', async () => {
    const { pid, clock } = await createDeletedSecret('expired');
    await recreate('expired', 'vendor');
    const { id } = await sendOk(
      admin,
      `POST /pillars/${pid}/restore?propose=true`,
      { tick: clock },
      IF_ABSENT,
    );
    await trimAllHistory();
    assert.equal((await sendAs(vendor, `POST /pillars/${pid}/reveal?proposal=${id}`)).status, 403);
  });
}
