// A hook can print anything, so no route shows its output to a role other than admin.
import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import {
  type ApiUser,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';

const CARD = /4111-1111/u;
const MINION = '/masters/east/minions/web-1';

let stack: TestStack;
let admin: ApiUser;
/** Has every role except admin. */
let other: ApiUser;

before(async () => {
  stack = await startTestStack();
  admin = { url: stack.stack.api.url, token: stack.stack.secrets.adminToken };
  const roles = ['viewer', 'editor', 'secret-reader', 'auditor'];
  other = { ...admin, token: (await sendOk(admin, 'POST /tokens', { sub: 'ann', roles })).token };
  await sendOk(admin, 'POST /masters', { id: 'east', serve: 'generation' });
  await sendOk(admin, `PUT ${MINION}`, { collections: [] }, IF_ABSENT);
});
after(() => stack[Symbol.asyncDispose]());

async function installFailingHook(event: string): Promise<void> {
  const folder = path.join(stack.stack.hooksDir, event);
  await mkdir(folder, { recursive: true });
  await writeFile(path.join(folder, '10-check'), '#!/bin/sh\necho "card: 4111-1111"; exit 3\n', {
    mode: 0o755,
  });
}

/** Waits until an admin gets the output, and checks that the others get only the exit code. */
async function assertOnlyAdminSees(request: string, headers = {}): Promise<void> {
  const read = async (user: ApiUser) => JSON.stringify(await sendAs(user, request, undefined, headers));
  await waitFor(request, async () => CARD.test(await read(admin)), { limitMs: 60_000 });
  const response = await read(other);
  assert.doesNotMatch(response, CARD, request);
  assert.match(response, /exit code 3/u, request);
}

async function waitForFailedGeneration(reason: RegExp): Promise<unknown> {
  const find = async () =>
    ((await sendAs(admin, 'GET /generations')).items as JsonRow[] | undefined)?.find((generation) =>
      reason.test(String(generation.reason)),
    );
  return (await waitFor('a failed generation', find, { limitMs: 60_000 })).id;
}

test('a refused deletion', async () => {
  await installFailingHook('node-pre-deletion');
  await assertOnlyAdminSees(`DELETE ${MINION}`, IF_MATCH_ANY);
});

test("a minion's vetoed policies", async () => {
  await installFailingHook('policy-generation-node-ready');
  await installFailingHook('policy-generation-failed');
  await sendOk(admin, 'POST /pillars', { tgt_type: 'root', name: 'motd', value: 'hello' });
  const id = await waitForFailedGeneration(/old policies/u);
  for (const route of [`/generations/${id}`, `${MINION}/policies`, '/explain?master=east&minion_id=web-1'])
    await assertOnlyAdminSees(`GET ${route}`);
});

test('a generation that a hook stops', async () => {
  await installFailingHook('policy-generation-started');
  await sendOk(admin, 'POST /generations', { all: true });
  const id = await waitForFailedGeneration(CARD);
  for (const route of ['/generations', `/generations/${id}`]) await assertOnlyAdminSees(`GET ${route}`);
});

test('the history of runs, and the health report', async () => {
  for (const route of ['/hooks/runs', '/health']) await assertOnlyAdminSees(`GET ${route}`);
});
