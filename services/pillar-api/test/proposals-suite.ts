import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { BULK_MEDIA_TYPES, LIMITS, type ProposalPlan, type ProposalView } from '@colonnade/contracts';
import type { ApiClient } from '@colonnade/embedded';
import {
  type ApiWorld,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

type Row = Record<string, unknown>;

const IF_ABSENT = { 'if-none-match': '*' };
const IF_MATCH_ANY = { 'if-match': '*' };
const REASON = { 'colonnade-reason': 'Testing' };

/** Tests what an approval covers and how proposals age, on the store that `getStoreEnv` configures. */
export function defineProposalTests(getStoreEnv: () => Promise<Record<string, string>>): void {
  let world: ApiWorld;
  let editor: ApiClient;
  let lead: ApiClient;

  before(async () => {
    world = await startApiWorld({ env: await getStoreEnv(), kmsEnv: { KMS_KEY_PREPUBLISH_S: '1' } });
    editor = await world.createClient(['editor'], 'editor');
    lead = await world.createClient(['viewer'], 'lead');
    await sendOk('POST /masters', { id: 'east' }, {}, world.admin);
  });
  after(() => world?.[Symbol.asyncDispose]());

  function send(request: string, body?: unknown, headers: Record<string, string> = {}, client = editor) {
    const [method = '', url = ''] = request.split(' ');
    return sendPlain(client, method, url, body, { ...REASON, ...headers });
  }
  async function sendOk(...request: Parameters<typeof send>): Promise<Row> {
    const response = await send(...request);
    assert.ok(response.status < 300, `${request[0]}: ${JSON.stringify(toPlainBody(response))}`);
    return toPlainBody(response);
  }
  async function sendLines(
    url: string,
    records: readonly object[],
    client = editor,
    reason: object = REASON,
  ): Promise<Row> {
    const body = new Blob(records.map((record) => `${JSON.stringify(record)}\n`)).stream();
    const headers = { 'content-type': BULK_MEDIA_TYPES.json, ...reason };
    return (await (await client.stream('POST', url, { body, headers })).json()) as Row;
  }
  const toMinionUrl = (id: string) => `/masters/east/minions/${id}`;
  const addCollection = (id: string) => sendOk('POST /collections', { id, name: id });
  const addMinion = (id: string, ...collections: string[]) =>
    sendOk(`PUT ${toMinionUrl(id)}`, { collections }, IF_ABSENT);
  const addPillar = (collection_id: string, name: string, content: object, query = '') =>
    sendOk(`POST /pillars${query}`, { tgt_type: 'collection', collection_id, name, ...content });
  const protect = (collection: string) =>
    sendOk(`PUT /protections/${collection}`, { collection, approvers: ['lead'] }, IF_ABSENT, world.admin);
  /** Creates a protected collection with these minions, after `fill` has added its pillars. */
  async function addProtected<T>(id: string, minions: string[], fill?: () => Promise<T>): Promise<T> {
    await addCollection(id);
    for (const minion of minions) await addMinion(minion, id);
    const filled = await fill?.();
    await protect(id);
    return filled as T;
  }
  const proposeJoin = (id: string, ...collections: string[]) =>
    sendOk(`PUT ${toMinionUrl(id)}?propose=true`, { collections }, IF_MATCH_ANY);
  const proposeEdit = ({ pid }: Row, outline: unknown) =>
    sendOk(`PUT /pillars/${pid}/outline?propose=true`, { outline }, IF_MATCH_ANY);
  const replace = ({ pid }: Row, value: unknown) => sendOk(`PUT /pillars/${pid}`, { value }, IF_MATCH_ANY);
  const sendAsEmergency = (request: string, body?: unknown, headers: Record<string, string> = IF_MATCH_ANY) =>
    sendOk(`${request}?emergency=true`, body, headers, world.admin);
  const read = ({ id }: Row) => sendOk(`GET /proposals/${id}`) as Promise<ProposalView>;
  const fetchPlan = ({ id }: Row) =>
    sendOk(`GET /proposals/${id}/effects`, undefined, {}, lead) as Promise<ProposalPlan>;
  const sendApproval = async (proposal: Row) =>
    send(`POST /proposals/${proposal.id}/approve`, { digest: (await fetchPlan(proposal)).digest }, {}, lead);
  async function approve(proposal: Row): Promise<Row> {
    const response = await sendApproval(proposal);
    assert.equal(response.status, 200, JSON.stringify(toPlainBody(response)));
    return proposal;
  }
  const apply = ({ id }: Row) => sendOk(`POST /proposals/${id}/apply`);
  async function assertApprovalLapsed({ id }: Row): Promise<void> {
    const { detail } = toPlainBody(await send(`POST /proposals/${id}/apply`));
    assert.match(String(detail), /has 0\. Approvals of an earlier plan no longer count \(lead\)\. Its/u);
  }
  const reveal = async ({ pid }: Row, field: string) =>
    (await sendOk(`POST /pillars/${pid}/reveal?field=${field}`, undefined, {}, world.admin)).value;
  const buildNumberedFields = (count: number, value: number) =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => [`k${i}`, value]));

  const close = ({ id }: Row, query = '') => sendOk(`POST /proposals/${id}/close${query}`);
  const readKept = async (proposal: Row) => JSON.stringify((await read(proposal)).kept?.changes);

  test('a closed proposal keeps its plain values but no secret, until they are erased', async () => {
    await addCollection('kept');
    const db = await addPillar('kept', 'db', { outline: { port: 1, old: { '!secret': 'one' } } });
    const outline = { ...(db.outline as Row), port: 5432, key: { '!secret': 'two' } };
    const proposal = await close(await proposeEdit(db, outline));
    const { kept, pillars } = await read(proposal);
    assert.match(await readKept(proposal), /"path":"db:port","before":1,"after":5432/u);
    assert.equal(Math.round((Date.parse(String(kept?.until)) - Date.now()) / 86_400_000), 30);
    assert.deepEqual(pillars?.[0]?.proposed?.outline, { ...outline, key: { '!secret': null } });
    const reveal = `POST /pillars/${db.pid}/reveal?field=key&proposal=${proposal.id}`;
    assert.equal((await send(reveal, undefined, {}, world.admin)).status, 409);
    assert.equal((await send(`GET /proposals/${proposal.id}/effects`)).status, 409);

    assert.equal(
      (await send(`POST /proposals/${proposal.id}/close?erase=true`, undefined, {}, lead)).status,
      403,
    );
    await close(proposal, '?erase=true');
    assert.equal(await readKept(proposal), undefined);
    assert.equal(await readKept(await close(await proposeEdit(db, outline), '?erase=true')), undefined);
  });

  test('sealing or purging a pillar erases the values that closed proposals had for it', async () => {
    await addCollection('erased');
    const creation = await close(await addPillar('erased', 'pin', { value: 'typed' }, '?propose=true'));
    const pin = await addPillar('erased', 'pin', { value: 'typed' });
    const other = await addPillar('erased', 'other', { value: 'old' });
    const edit = await close(await proposeEdit(pin, 'edited'));
    const otherEdit = await close(await proposeEdit(other, 'edited'));
    assert.match(await readKept(creation), /typed/u);
    await sendOk(`POST /pillars/${pin.pid}/seal`, undefined, IF_MATCH_ANY);
    assert.deepEqual([await readKept(creation), await readKept(edit)], [undefined, undefined]);
    assert.match(await readKept(otherEdit), /edited/u);
    await sendOk(`POST /pillars/${other.pid}/purge`, undefined, IF_MATCH_ANY, world.admin);
    assert.equal(await readKept(otherEdit), undefined);
  });

  test('a closed proposal shows no plain value where the estate has since got a secret', async () => {
    await addCollection('later');
    const creation = await close(await addPillar('later', 'pin', { value: 'typed' }, '?propose=true'));
    const db = await addPillar('later', 'db', { value: { port: 1 } });
    const field = await close(await proposeEdit(db, { port: 1, key: 'typed' }));
    const port = await close(await proposeEdit(db, { port: 5432 }));
    const pin = { kind: 'pillar', tgt_type: 'collection', collection_id: 'later', name: 'pin' };
    await sendLines('/import', [{ ...pin, value: 'typed', is_secret: true }]);
    const { items } = await sendOk(
      'GET /pillars/for-target?tgt_type=collection&tgt_id=later&user_sub=editor',
    );
    const imported = (items as Row[]).find(({ name }) => name === 'pin');
    await sendOk(`DELETE /pillars/${imported?.pid}`, undefined, IF_MATCH_ANY);
    const outline = { port: 1, key: { '!secret': 'typed' } };
    await sendOk(`PUT /pillars/${db.pid}/outline`, { outline }, IF_MATCH_ANY);
    // The values must not come back once the secrets are gone.
    await sendOk(`PUT /pillars/${db.pid}/outline`, { outline: { port: 1 } }, IF_MATCH_ANY);
    const plain = await addPillar('later', 'pass', { value: 'old' });
    const edit = await close(await proposeEdit(plain, 'typed'));
    await sendOk(`DELETE /pillars/${plain.pid}`, undefined, IF_MATCH_ANY);
    assert.match(await readKept(edit), /typed/u);
    const successor = await addPillar('later', 'pass', { outline: { '!secret': 'typed' } });
    await sendOk(`DELETE /pillars/${successor.pid}`, undefined, IF_MATCH_ANY);
    for (const proposal of [creation, field, edit])
      assert.doesNotMatch(JSON.stringify(await read(proposal)), /typed/u);
    assert.match(await readKept(port), /5432/u);
  });

  test('a token lists what ends with it, and a newer token is told why it cannot approve', async () => {
    await addProtected('ending', ['ending-1']);
    const author = await world.createClient(['editor'], 'leaver');
    const pillar = { tgt_type: 'collection', collection_id: 'ending', name: 'motd', value: 'mine' };
    const proposal = await approve(await sendOk('POST /pillars?propose=true', pillar, {}, author));
    const tokens = (await sendOk('GET /tokens', undefined, {}, world.admin)).items as Row[];
    const leaver = tokens.find(({ sub }) => sub === 'leaver');
    assert.deepEqual(leaver?.open_proposals, [proposal.id]);
    assert.deepEqual(tokens.find(({ sub }) => sub === 'lead')?.approved_proposals, [proposal.id]);
    const newLead = await world.createClient(['viewer'], 'lead');
    const other = await addPillar('ending', 'ntp', { value: 1 }, '?propose=true');
    const plan = await sendOk(`GET /proposals/${other.id}/effects`, undefined, {}, newLead);
    assert.match(String(plan.approval_refusal), /Your token is newer than the protection ending/u);
    await sendOk(`DELETE /tokens/${leaver?.id}`, undefined, {}, world.admin);
    assert.match(await readKept(proposal), /mine/u);
  });

  test('a preview names the minions and the values that change through a reference', async () => {
    await addCollection('seen');
    for (const id of ['seen-1', 'seen-2']) await addMinion(id, 'seen');
    const web = await addPillar('seen', 'web', { outline: { port: 80, key: { '!secret': 'one' } } });
    await addPillar('seen', 'probe', { outline: { '!ref': 'web:port' } });
    const outline = { ...(web.outline as Row), port: 81 };
    const changes = [{ op: 'set', tgt_type: 'collection', collection_id: 'seen', name: 'web', outline }];
    const { effects } = (await sendOk('POST /pillars/preview', { changes })) as Pick<ProposalPlan, 'effects'>;
    assert.deepEqual(
      effects?.changes.map(({ path, after, minions }) => [path, after, minions]).sort(),
      ['probe', 'web:port'].map((path) => [path, 81, ['east/seen-1', 'east/seen-2']]),
    );

    await addPillar('seen', 'whole', { value: 'one', is_secret: true });
    const secrets = [
      { ...changes[0], outline: { port: 80, key: { '!secret': 'x' } } },
      { op: 'set', tgt_type: 'collection', collection_id: 'seen', name: 'whole', is_secret: true },
    ];
    const plan = (await sendOk('POST /pillars/preview', { changes: secrets })) as ProposalPlan;
    assert.deepEqual(plan.effects?.changes.map(({ path, secret }) => `${path} ${secret}`).sort(), [
      'web:key changed',
      'whole changed',
    ]);
  });

  test('an approval ends when a secret that it covers is swapped', async () => {
    await addProtected('swap', ['swap-1']);
    await addCollection('extras');
    const keys = await addPillar('extras', 'admin_keys', { outline: { root: { '!secret': 'one' } } });
    const wholeSecret = await addPillar('extras', 'token', { value: 'one', is_secret: true });
    const proposal = await approve(await proposeJoin('swap-1', 'swap', 'extras'));
    await sendOk(
      `PUT /pillars/${keys.pid}/outline`,
      { outline: { root: { '!secret': 'two' } } },
      IF_MATCH_ANY,
    );
    await assertApprovalLapsed(proposal);
    await approve(proposal);
    await sendOk(`POST /pillars/${wholeSecret.pid}/replace`, { value: 'two' }, IF_MATCH_ANY);
    await assertApprovalLapsed(proposal);

    // An import can replace a generated value while keeping its recipe.
    await addPillar('extras', 'made', { outline: { '!generate': { type: 'ssh-key' } } });
    await approve(proposal);
    const lines = await (await world.admin.stream('GET', '/export?format=json', {})).text();
    const generatedLine = lines.split('\n').find((line) => line.includes('"name":"made"')) ?? '';
    const forged = JSON.parse(generatedLine.replace('ssh-ed25519 ', 'ssh-ed25519 x'));
    // The importer has the generator's name, and gives no reason.
    const importer = await world.createClient(['admin'], 'pillar-api');
    await sendLines('/import?replace_secrets=true', [forged], importer, {});
    await assertApprovalLapsed(proposal);
  });

  /** Waits until a minion's generated value is exported as something other than `previousRecord`, and returns that record. */
  async function exportGenerated(minion: string, previousRecord?: string): Promise<string> {
    let record: string | undefined;
    await waitFor(`a generated value for ${minion}`, async () => {
      const lines = (await (await world.admin.stream('GET', '/export?format=json', {})).text()).split('\n');
      record = lines.find((line) => line.includes('"name":"generated/') && line.includes(minion));
      return record !== undefined && record !== previousRecord;
    });
    return record ?? '';
  }

  test('an approval ends when a user replaces a generated value of a minion that becomes protected', async () => {
    await addProtected('own', []);
    await addCollection('own-side');
    await addMinion('own-1', 'own-side');
    const outline = { '!generate': { type: 'password', per: 'minion' } };
    const { pid } = await addPillar('own-side', 'login', { outline });
    const first = await exportGenerated('own-1');
    const proposal = await approve(await proposeJoin('own-1', 'own-side', 'own'));
    await sendOk(`POST /pillars/${pid}/rotate`, { minion: 'east/own-1' });
    await assertApprovalLapsed(proposal);
    await approve(proposal);
    await sendLines('/import?replace_secrets=true', [JSON.parse(first)], world.admin);
    await assertApprovalLapsed(proposal);
    await apply(await approve(proposal));
  });

  test("an approval survives the generation and scheduled rotation of a minion's own value", async () => {
    await addProtected('due', []);
    await addCollection('due-side');
    await addMinion('due-1', 'due-side');
    // While this pillar overrides the recipe, nothing is generated.
    const override = { tgt_type: 'minion', master: 'east', minion_id: 'due-1', name: 'login', value: 'x' };
    const { pid } = await sendOk('POST /pillars', override);
    const outline = { '!generate': { type: 'password', per: 'minion', every: '2s' } };
    const location = { tgt_type: 'collection', collection_id: 'due-side', name: 'login' };
    await sendOk('POST /pillars', { ...location, outline }, {}, world.admin);
    const proposal = await approve(await proposeJoin('due-1', 'due-side', 'due'));
    await sendOk(`DELETE /pillars/${pid}`, undefined, IF_MATCH_ANY);
    await exportGenerated('due-1', await exportGenerated('due-1'));
    await sendOk('POST /pillars', override);
    await apply(proposal);
  });

  test('an approval ends when a user rotates the CA of a certificate that it delivers', async () => {
    await addProtected('trust', ['trust-1']);
    const recipes = { shared: { names: ['lb.example'] }, each: { per: 'minion' } };
    for (const [ca, options] of Object.entries(recipes)) {
      await sendOk(
        'POST /authorities',
        { name: ca, hosts: ['east/*'], names: ['*.example'] },
        {},
        world.admin,
      );
      await addCollection(ca);
      const outline = { '!generate': { type: 'certificate', ca, ...options } };
      const location = { tgt_type: 'collection', collection_id: ca, name: 'tls' };
      await sendOk('POST /pillars', { ...location, outline }, {}, world.admin);
      const proposal = await approve(await proposeJoin('trust-1', 'trust', ca));
      await sendOk(`POST /authorities/${ca}/rotate`, undefined, {}, world.admin);
      await assertApprovalLapsed(proposal);
    }
  });

  test('an approval ends when a rule is steered to another protected minion', async () => {
    await addProtected('steer', ['steer-1', 'steer-2']);
    await addCollection('canary');
    await addPillar('canary', 'debug_user', { value: 'root' });
    const reportInventory = (minion_id: string) =>
      sendOk('POST /inventories', { master: 'east', minion_id, os: { name: 'Canary' } });
    await addMinion('bare');
    await reportInventory('bare');
    const rule = { field: 'os.name', op: 'eq', value: 'Canary' };
    const proposal = await approve(
      await sendOk('PUT /collections/canary/rule?propose=true', rule, IF_MATCH_ANY),
    );
    await reportInventory('steer-1');
    await assertApprovalLapsed(proposal);
    // The second minion gets only rows that the approver has already seen.
    await approve(proposal);
    await reportInventory('steer-2');
    await assertApprovalLapsed(proposal);
  });

  test('an approval survives a registration, a deletion, a rotation and a rewrap', async () => {
    const admin = { '!generate': { type: 'password' } };
    const app = await addProtected('calm', ['calm-1', 'calm-2'], () =>
      addPillar('calm', 'app', { outline: { workers: 1, admin } }),
    );
    await addCollection('more');
    const key = { '!generate': { type: 'ssh-key', every: '2s' } };
    const location = { tgt_type: 'collection', collection_id: 'more', name: 'more' };
    const outline = { key, fixed: { '!secret': 'one' } };
    const extraPillar = await sendOk('POST /pillars', { ...location, outline }, {}, world.admin);
    const edit = await approve(await proposeEdit(app, { workers: 2, admin, added: { '!secret': 'new' } }));
    const join = await approve(await proposeJoin('calm-1', 'calm', 'more'));

    await sendAsEmergency(`PUT ${toMinionUrl('calm-3')}`, { collections: ['calm'] }, IF_ABSENT);
    await sendAsEmergency(`DELETE ${toMinionUrl('calm-2')}`);
    await sendAsEmergency(`POST /pillars/${app.pid}/rotate`, {});
    const { clock } = await sendOk(`GET /pillars/${extraPillar.pid}`);
    await waitFor(
      'a scheduled rotation',
      async () => (await sendOk(`GET /pillars/${extraPillar.pid}`)).clock !== clock,
    );
    const rotated = await reveal(app, 'admin');
    const { kid } = await sendOk('POST /keys/pillars/rotate', undefined, {}, world.admin);
    await waitFor('the new key', async () => {
      const { items } = await sendOk('GET /keys', undefined, {}, world.admin);
      return (items as Row[]).some((keyVersion) => keyVersion.kid === kid && keyVersion.state === 'active');
    });
    await sendOk('POST /keys/pillars/rewrap', undefined, {}, world.admin);
    await waitFor('the rewrap', async () => {
      const { run } = await sendOk('GET /keys/pillars/rewrap', undefined, {}, world.admin);
      return Number((run as Row | null)?.rewrapped) > 0;
    });

    await apply(edit);
    await apply(join);
    const { written } = await read(edit);
    assert.deepEqual(written?.changes.map(({ path }) => path).sort(), ['app:added', 'app:workers']);
    // A scheduled rotation can overtake the deletion.
    await waitFor('the deletion', async () => {
      const request = `DELETE /pillars/${extraPillar.pid}?emergency=true`;
      return (await send(request, undefined, IF_MATCH_ANY, world.admin)).status < 300;
    });
    assert.deepEqual([await reveal(app, 'admin'), await reveal(app, 'added')], [rotated, 'new']);
  });

  test('the approver sees the whole pillar of a minion that becomes protected, and the approval covers it', async () => {
    await addProtected('entry', []);
    await addMinion('entry-1');
    const minionTarget = { tgt_type: 'minion', master: 'east', minion_id: 'entry-1' };
    const sudoers = await sendOk('POST /pillars', { ...minionTarget, name: 'sudoers', value: ['ann'] });
    const proposal = await approve(await proposeJoin('entry-1', 'entry'));
    assert.deepEqual((await fetchPlan(proposal)).newly_protected?.changes, [
      { path: 'sudoers', after: ['ann'], count: 1, minions: ['east/entry-1'], new_minion: false },
    ]);
    await replace(sudoers, ['ann', 'editor']);
    await assertApprovalLapsed(proposal);
  });

  test('the plan names the own pillars of a minion that becomes protected, and warns of its generation', async () => {
    await addProtected('bring', []);
    await sendOk('POST /masters', { id: 'gated', serve: 'generation' }, {}, world.admin);
    const url = '/masters/gated/minions/bring-1';
    await sendOk(`PUT ${url}`, { collections: [] }, IF_ABSENT);
    const minionTarget = { tgt_type: 'minion', master: 'gated', minion_id: 'bring-1' };
    await sendOk('POST /pillars', { ...minionTarget, name: 'shared/word', outline: 1, hidden: true });
    const { notes } = await fetchPlan(
      await sendOk(`PUT ${url}?propose=true`, { collections: ['bring'] }, IF_MATCH_ANY),
    );
    assert.match(notes.join(), /pillars of their own.*: gated\/bring-1 \(shared\/word\)/u);
    assert.match(notes.join(), /last accepted generation.*: gated\/bring-1\./u);
  });

  test('an approval covers the live tasks and overridden values that a protected minion gains', async () => {
    await addProtected('gain', ['gain-1'], () => addPillar('gain', 'workers', { value: 1 }));
    await addCollection('side');
    await sendOk('POST /tasks/templates', { id: 'ship', name: 'Ship', schema: { type: 'object' } });
    const task = { tpl_id: 'ship', pillars: [{ name: 'version', value: 1 }] };
    const join = await approve(await proposeJoin('gain-1', 'side', 'gain'));
    await addPillar('side', 'workers', { value: 2 });
    await assertApprovalLapsed(join);
    await approve(join);
    const { id } = await sendOk('POST /tasks', { ...task, collections: ['side'] });
    await assertApprovalLapsed(join);
    assert.match((await fetchPlan(join)).notes.join(), new RegExp(`tasks.*${id}.*collections: side`, 'u'));
    await approve(join);
    await sendOk('POST /pillars', { tgt_type: 'task', tgt_id: id, name: 'added', value: 1 });
    await assertApprovalLapsed(join);

    await addMinion('gain-2');
    const minionTask = await sendOk('POST /tasks', {
      ...task,
      minions: [{ master: 'east', minion_id: 'gain-2' }],
    });
    const entry = await approve(await proposeJoin('gain-2', 'gain'));
    assert.ok((await fetchPlan(entry)).notes.join().includes(String(minionTask.id)));
    await sendOk('POST /tasks', { ...task, collections: ['side'] });
    await apply(entry);
  });

  test('protected rows come first, those that do not fit are named and covered, and too many are refused', async () => {
    const fieldCount = LIMITS.diffChanges + 100;
    await addCollection('lab');
    await addPillar('lab', 'a', { value: buildNumberedFields(fieldCount, 0) });
    await addMinion('lab-1', 'lab');
    await addProtected('rows', ['rows-1']);
    await addCollection('top');
    await addPillar('top', 'a', { value: buildNumberedFields(fieldCount, 1) });
    const joins = [
      { kind: 'minion', master: 'east', id: 'lab-1', collections: ['lab', 'top'] },
      { kind: 'minion', master: 'east', id: 'rows-1', collections: ['rows', 'top'] },
    ];
    const { effects } = await fetchPlan(await sendLines('/import?propose=true', joins));
    assert.deepEqual(effects?.changes[0]?.minions, ['east/rows-1']);

    await addProtected('cut', ['cut-1'], () =>
      addPillar('cut', 'big', { value: buildNumberedFields(fieldCount, 0) }),
    );
    await addCollection('filler');
    const filler = await addPillar('filler', 'big', { value: buildNumberedFields(fieldCount, 1) });
    const proposal = await approve(await proposeJoin('cut-1', 'cut', 'filler'));
    const plan = await fetchPlan(proposal);
    assert.deepEqual([plan.effects?.changes.length, plan.more_paths?.length], [LIMITS.diffChanges, 100]);
    assert.ok(plan.more_paths?.includes(`big:k${fieldCount - 1}`));
    await replace(filler, { ...buildNumberedFields(fieldCount, 1), [`k${fieldCount - 1}`]: 2 });
    await assertApprovalLapsed(proposal);

    await replace(filler, buildNumberedFields(10_001, 1));
    assert.match(String(toPlainBody(await sendApproval(proposal)).detail), /more than 10000 paths/u);
  });

  test('proposals on different fields of a pillar all apply, including secret fields', async () => {
    const keepSecret = { '!secret': null };
    const fields = { port: 1, a: { '!secret': 'a1' }, b: { '!secret': 'b1' } };
    const [db, web] = await addProtected('both', ['both-1'], async () => [
      await addPillar('both', 'db', { outline: fields }),
      await addPillar('both', 'web', { value: { x: 1, y: 1 } }),
    ]);
    const proposals = [
      await proposeEdit(db as Row, { port: 1, a: { '!secret': 'a2' }, b: keepSecret }),
      await proposeEdit(db as Row, { port: 1, a: keepSecret, b: { '!secret': 'b2' } }),
      await proposeEdit(db as Row, { port: 2, a: keepSecret, b: keepSecret }),
      await proposeEdit(web as Row, { x: 2, y: 1 }),
      await proposeEdit(web as Row, { x: 1, y: 1, z: { '!secret': 'z' } }),
      await proposeEdit(web as Row, { x: 1, y: 2 }),
    ];
    for (const proposal of proposals) await approve(proposal);
    const [first, second] = proposals as [Row, Row];
    const rival = await proposeEdit(db as Row, { port: 1, a: { '!secret': 'a3' }, b: keepSecret });
    const revealInProposal = async ({ id }: Row) =>
      (await sendOk(`POST /pillars/${db?.pid}/reveal?proposal=${id}`, undefined, {}, world.admin)).value;
    await apply(first);
    assert.deepEqual(await revealInProposal(second), { port: 1, a: 'a2', b: 'b2' });
    // The competing proposal is outdated now, but its secret can still be read.
    assert.deepEqual(
      (await fetchPlan(rival)).secrets?.map(({ pid }) => pid),
      [db?.pid],
    );
    assert.deepEqual(await revealInProposal(rival), { port: 1, a: 'a3', b: 'b1' });
    for (const proposal of proposals.slice(1)) await apply(proposal);
    const secrets = [
      await reveal(db as Row, 'a'),
      await reveal(db as Row, 'b'),
      await reveal(web as Row, 'z'),
    ];
    assert.deepEqual(secrets, ['a2', 'b2', 'z']);
    const { port } = (await sendOk(`GET /pillars/${db?.pid}`)).outline as Row;
    const { x, y } = (await sendOk(`GET /pillars/${web?.pid}`)).outline as Row;
    assert.deepEqual([port, x, y], [2, 2, 2]);
  });

  test('an outdated proposal names the record and the person, keeps its values, and no longer waits', async () => {
    const nginx = await addProtected('late', ['late-1'], () =>
      addPillar('late', 'nginx', { value: { workers: 1 } }),
    );
    const first = await proposeEdit(nginx, { workers: 2 });
    const second = await proposeEdit(nginx, { workers: 3 });
    const { clock } = await apply(await approve(first));
    const why = `editor changed nginx:workers in collection late at clock ${clock}`;
    const outdated = { why, record: 'nginx:workers in collection late', by: 'editor', clock };
    const { items } = await sendOk('GET /proposals?state=open');
    for (const view of [await read(second), (items as ProposalView[]).find(({ id }) => id === second.id)])
      assert.deepEqual([view?.state, view?.waiting, view?.outdated], ['open', false, outdated]);
    const { changes, may } = await fetchPlan(second);
    assert.deepEqual([changes[0]?.before, changes[0]?.after, may.approve], [1, 3, false]);
    const refused = toPlainBody(await send(`POST /proposals/${second.id}/apply`));
    assert.deepEqual([refused.status, refused.reason], [412, 'outdated']);
    assert.ok(String(refused.detail).includes(why));

    const fix = await sendAsEmergency(`PUT /pillars/${nginx.pid}`, { value: { workers: 128 } });
    assert.equal(
      (await read(second)).outdated?.why,
      `${why}, and ${fix.updated_by} last changed the pillar at clock ${fix.clock} in an emergency`,
    );
    assert.deepEqual((await fetchPlan(second)).notes, [
      'Since this was proposed, nginx:workers was changed in collection late: 1 -> 128',
    ]);

    const join = await proposeJoin('late-1');
    await sendAsEmergency(`DELETE ${toMinionUrl('late-1')}`);
    assert.match(
      (await read(join)).outdated?.why ?? '',
      /^\S+ deleted the minion east\/late-1 at clock \d+$/u,
    );
  });

  test('the history names the emergency that wrote a version, also after it is acknowledged', async () => {
    const motd = await addProtected('fire', ['fire-1'], () => addPillar('fire', 'motd', { value: 'calm' }));
    const { clock } = await sendAsEmergency(`PUT /pillars/${motd.pid}`, { value: 'fire' });
    const { items } = await sendOk('GET /proposals?state=overridden');
    const id = (items as ProposalView[]).find(({ protections }) => protections.includes('fire'))?.id;
    const fetchEmergencyIds = async () =>
      ((await sendOk(`GET /pillars/${motd.pid}/versions`)).items as Row[]).map(({ emergency }) => emergency);
    assert.deepEqual(await fetchEmergencyIds(), [undefined, id]);
    const { waiting } = await sendOk(`POST /proposals/${id}/acknowledge`, undefined, {}, lead);
    assert.deepEqual([waiting, await fetchEmergencyIds()], [false, [undefined, id]]);
    assert.equal((await sendOk(`GET /pillars/${motd.pid}/versions/${clock}`)).emergency, id);
  });

  test('a closed proposal says whether it was withdrawn or rejected', async () => {
    const motd = await addProtected('shut', ['shut-1'], () => addPillar('shut', 'motd', { value: 0 }));
    const closeAs = async (client: ApiClient) => {
      const proposal = await proposeEdit(motd, 1);
      await sendOk(`POST /proposals/${proposal.id}/close`, undefined, {}, client);
      return (await read(proposal)).ended?.how;
    };
    assert.deepEqual([await closeAs(editor), await closeAs(lead)], ['withdrawn', 'rejected']);
  });

  test('a proposal from git is not replayed over drift, and an apply closes the earlier ones', async () => {
    const motd = await addProtected('git', ['git-1'], () =>
      addPillar('git', 'motd', { value: { a: 0, b: 0 } }),
    );
    const owns = [{ kind: 'collection', id: 'git' }];
    let { clock: seen } = await sendOk('POST /repositories', { id: 'git', owns }, {}, world.admin);
    async function push(a: number, b: number): Promise<Row> {
      const records = [
        { kind: 'head', records: 2, repository: 'git', seen, commit: String(a).repeat(40) },
        { kind: 'collection', id: 'git', name: 'git' },
        { kind: 'pillar', scope: owns[0], name: 'motd', form: { a, b }, hidden: false },
      ];
      return await sendLines('/estate-files/apply', records);
    }
    const first = await push(1, 0);
    ({ clock: seen } = await sendAsEmergency(`PUT /pillars/${motd.pid}`, { value: { a: 0, b: 1 } }));
    assert.match((await read(first)).outdated?.why ?? '', /changed motd in collection git/u);
    const second = await push(2, 1);
    await apply(await approve(second));
    const { state, ended } = await read(first);
    assert.deepEqual([state, ended?.reason], ['closed', `replaced by the apply of ${'2'.repeat(40)}`]);
  });
}
