import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openSqliteStore } from '@colonnade/estate-store';
import { sendPlain, startApiWorld, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { buildProposalWrite, endProposal, newProposalId } from '../src/approvals/proposal.ts';
import { parseProposal } from '../src/estate/stored-proposals.ts';
import { inProcess } from './in-process.ts';

const daysAgo = (days: number) => Date.now() - days * 86_400_000;

test('HISTORY_KEEP_DAYS removes the proposals that ended before it', async () => {
  await using world = await startApiWorld({ start: inProcess, env: { HISTORY_KEEP_DAYS: '30' } });
  async function sendOk(method: string, url: string, body?: unknown, headers = {}) {
    const response = await sendPlain(world.admin, method, url, body, {
      'colonnade-reason': 'Testing',
      ...headers,
    });
    assert.ok(response.status < 300, `${url}: ${JSON.stringify(toPlainBody(response))}`);
    return toPlainBody(response);
  }
  const openProposal = await sendOk('POST', '/pillars?propose=true', {
    tgt_type: 'root',
    name: 'motd',
    value: 'Hello',
  });

  await using store = await openSqliteStore({ path: world.storePath });
  const model = parseProposal((await store.getProposal(String(openProposal.id))) ?? assert.fail());
  async function addClosed(atMs: number): Promise<string> {
    const closed = { ...endProposal(model, 'closed', 'ann'), id: newProposalId(atMs), tick: 0 };
    const { mutations } = buildProposalWrite(
      { ...closed, ended: { by: 'ann', atMs } },
      { type: 'proposal.closed', by: 'ann' },
    );
    await store.write({ by: 'ann', mutations, events: [], atMs: Date.now() });
    return closed.id;
  }
  const recent = await addClosed(daysAgo(29));
  const old = await addClosed(daysAgo(31));
  const list = async () =>
    ((await sendOk('GET', '/proposals')).items as { id: string }[]).map(({ id }) => id);
  assert.deepEqual(await list(), [openProposal.id, recent, old]);
  await sendOk('POST', '/history/retention');
  assert.deepEqual(await list(), [openProposal.id, recent]);
});
