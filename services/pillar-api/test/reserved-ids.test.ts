// Only an editor of the whole estate may create a collection that somebody else will write to.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import {
  type ApiUser,
  assertRefused,
  createToken,
  sendAs,
} from '@colonnade/test-support/pillar-api/review-requests';
import { startTeamsWorld, type TeamsWorld } from '@colonnade/test-support/pillar-api/teams';
import { inProcess } from './in-process.ts';

let teams: TeamsWorld;
before(async () => {
  const db = { collections: ['db', 'db-next'], uses: ['planned'] };
  teams = await startTeamsWorld({ start: inProcess, signIn: { teams: { db } } });
});
after(() => teams[Symbol.asyncDispose]());

const createEditor = (scope: object) => createToken(teams.admin, 'ann', { role: 'editor', ...scope });
const create = (user: ApiUser, id: string) =>
  sendAs(user, 'POST /collections', { id, name: id, parent_id: 'web' });

test('a scoped editor cannot take an ID that a runner, a team or another role expects', async () => {
  await createEditor({ collections: ['promised'] });
  for (const scope of [{ collections: ['web'] }, { tgt_types: ['collection'] }]) {
    const editor = await createEditor(scope);
    for (const id of ['m1.secrets', 'm1.00-stops', 'db-next', 'planned', 'promised'])
      assertRefused(await create(editor, id), 403, /is reserved/u);
  }
});

test('a scoped editor can create any other ID, and one that their own role names', async () => {
  const editor = await createEditor({ collections: ['web', 'own'] });
  for (const id of ['shop', 'secrets', 'own']) assert.equal((await create(editor, id)).status, 201, id);
});

test('an editor of the whole estate can create a reserved ID', async () => {
  assert.equal((await create(await createToken(teams.admin, 'bob', 'editor'), 'm2.secrets')).status, 201);
});
