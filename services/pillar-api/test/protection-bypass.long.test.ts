// Runs every operation's example under a protection of all minions, so new operations are covered automatically.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { OPERATIONS, type Operation } from '@colonnade/contracts';
import type { ApiClientResponse } from '@colonnade/embedded';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { buildStoreEnv, startTestMongo } from '@colonnade/test-support/mongo';
import { sendPlain, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { type ExampleRunner, startExampleRunner } from './example-runner.ts';
import { type ExampleStep, listExampleSteps } from './examples.ts';

const REASON = { 'colonnade-reason': 'Testing' };
const PROTECTION = { collection: null, approvers: ['lead'] };

/**
 * The examples for these operations change nothing that a protection covers, so test/review/protections-suite.ts checks
 * that they are held instead.
 */
const TESTED_ELSEWHERE = [
  'POST /scopes/restore',
  'POST /import',
  'POST /estate-files/apply',
  'POST /authorities/:name/rotate',
  'PATCH /collections/:id',
  'PUT /masters/:id',
  'PUT /protections/:id',
  'DELETE /protections/:id',
  'POST /repositories',
  'PUT /repositories/:id',
  'DELETE /repositories/:id',
  // See service-members-suite.ts.
  'PUT /services/:id',
  'DELETE /services/:id',
];

type Row = Record<string, unknown>;

describe('under a protection, no operation changes what a minion gets without a second person', () => {
  const resources = new AsyncDisposableStack();
  const heldOperations = new Set<string>();
  let examples: ExampleRunner;
  let admin: string;
  let tokens: Record<'editor' | 'approver', string>;

  async function call(
    method: string,
    url: string,
    body?: unknown,
    headers?: Record<string, string>,
  ): Promise<Row> {
    const response = await sendPlain(examples.stack.api, method, url, body, headers);
    assert.ok(response.status < 300, `${method} ${url}: ${JSON.stringify(toPlainBody(response))}`);
    return toPlainBody(response);
  }
  const fetchItems = async (method: string, url: string, body?: unknown) =>
    (await call(method, url, body)).items as Row[];

  before(async () => {
    const mongo = isSoakTest ? resources.use(await startTestMongo()) : undefined;
    examples = resources.use(await startExampleRunner(mongo && buildStoreEnv(mongo, mongo.freshDatabase())));
    admin = String((await call('GET', '/whoami')).sub);
    const createToken = async (sub: string, role: string) =>
      String((await call('POST', '/tokens', { sub, roles: [role] })).token);
    // The editor has the admin's name, because some examples build on what their user saved earlier.
    tokens = { editor: await createToken(admin, 'editor'), approver: await createToken('lead', 'admin') };
    await call('PUT', '/protections/all', PROTECTION, { 'if-none-match': '*' });
  });
  after(() => resources.disposeAsync());

  /** Reads everything that determines minions' pillars, except generated values, which can appear at any time. */
  async function readEstate() {
    const pillars = await fetchItems('POST', '/pillars/search', { limit: 500 });
    const minions = await fetchItems('GET', '/minions');
    const masters = (await fetchItems('GET', '/masters')).filter(({ id }) =>
      minions.some(({ master }) => master === id),
    );
    const tasks = (await fetchItems('GET', '/tasks')).filter(
      ({ state }) => state === 'created' || state === 'running',
    );
    const reachesMinion = ({ tgt_type, tgt_id, name }: Row) =>
      tgt_type === 'task'
        ? tasks.some(({ id }) => id === tgt_id)
        : tgt_type !== 'task_tpl' && !String(name).startsWith('generated/');
    return {
      pillars: pillars.filter(reachesMinion).map(({ pid, clock }) => [pid, clock]),
      minions: minions.map(({ master, id, collections }) => [master, id, collections]),
      masters: masters.map(({ id, envs, serve }) => [id, envs, serve]),
      collections: (await fetchItems('GET', '/collections')).map(({ id, parent_id, rule }) => [
        id,
        parent_id,
        rule,
      ]),
      tasks: tasks.map(({ id }) => id),
    };
  }

  const isHeld = (response: ApiClientResponse) =>
    response.status === 409 && toPlainBody(response).field === 'protection';

  /**
   * Gets a held write past the protection. Returns undefined if that produces no response from the operation itself.
   */
  async function passProtection(step: ExampleStep): Promise<ApiClientResponse | undefined> {
    const trust = (trusted: string[]) =>
      call(
        'PUT',
        '/protections/all?emergency=true',
        { ...PROTECTION, trusted },
        { ...REASON, 'if-match': '*' },
      );
    if (!step.operation.reviewable) {
      await trust([admin]);
      return await examples.send(step).finally(() => trust([]));
    }
    const estate = await readEstate();
    const proposed = await examples.send(step, { query: { propose: 'true' }, headers: REASON });
    assert.equal(proposed.status, 202, JSON.stringify(toPlainBody(proposed)));
    assert.deepEqual(await readEstate(), estate);
    const proposal = `/proposals/${toPlainBody(proposed).id}`;
    const { digest, changes } = await call('GET', `${proposal}/effects`);
    assert.notDeepEqual(changes, []);
    if (step.example.keep !== undefined)
      return await examples.send(step, { query: { emergency: 'true' }, headers: REASON });
    await call('POST', `${proposal}/approve`, { digest }, { authorization: `Bearer ${tokens.approver}` });
    await call('POST', `${proposal}/apply`);
    return undefined;
  }

  async function acknowledgeAll(): Promise<void> {
    const headers = { authorization: `Bearer ${tokens.approver}` };
    for (const { id, waiting } of await fetchItems('GET', '/proposals?state=overridden'))
      if (waiting) await call('POST', `/proposals/${id}/acknowledge`, undefined, headers);
  }

  for (const step of listExampleSteps()) {
    const { name, method } = step.operation;
    if (method === 'GET' && step.example.keep === undefined) continue;
    test(name, async () => {
      if (name.includes('/purge')) await acknowledgeAll();
      const estate = await readEstate();
      let response: ApiClientResponse | undefined = await examples.send(step, { token: tokens.editor });
      if (response.status >= 400) response = await examples.send(step);
      assert.deepEqual(await readEstate(), estate);
      if (isHeld(response)) {
        heldOperations.add(name);
        response = await passProtection(step);
      }
      if (response !== undefined) await examples.finish(step, response);
    });
  }

  test('the example of every reviewable operation was held by the protection', () => {
    const operations: readonly Operation[] = OPERATIONS;
    const untested = operations
      .filter(({ name, reviewable }) => reviewable && !heldOperations.has(name))
      .map(({ name }) => name);
    assert.deepEqual(untested.sort(), TESTED_ELSEWHERE.toSorted());
    assert.ok(heldOperations.has('POST /tasks'));
  });
});
