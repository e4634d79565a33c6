import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sendAs, sendOk } from '@colonnade/test-support/pillar-api/review-requests';
import { startTeamsWorld } from '@colonnade/test-support/pillar-api/teams';

test("a team's token works on its own records, and the router refuses it what no team may do", async () => {
  await using teams = await startTeamsWorld();
  const web = await teams.createMember('web');
  const write = async (collection_id: string) =>
    (await sendAs(web, 'POST /pillars', { tgt_type: 'collection', collection_id, name: 'a', value: 1 }))
      .status;
  assert.deepEqual([await write('web'), await write('db'), await write('monitoring')], [201, 403, 403]);
  const collections = (await sendOk(web, 'GET /collections')).items as { id: string }[];
  assert.deepEqual(collections.map(({ id }) => id).sort(), ['linux', 'monitoring', 'web']);
  const refusal = await sendAs(web, 'POST /tasks/templates', {});
  assert.equal(refusal.status, 403);
  assert.match(String(refusal.detail), /a role in a team does not allow this/u);
});
