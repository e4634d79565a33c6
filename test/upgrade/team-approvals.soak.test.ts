import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { test } from 'node:test';
import {
  type ApiUser,
  apply,
  approve,
  assertRefused,
  createToken,
  IF_ABSENT,
  propose,
  sendAs,
  sendOk,
  writePillar,
} from '@colonnade/test-support/pillar-api/review-requests';
import { startTeamsWorld } from '@colonnade/test-support/pillar-api/teams';
import { installRelease, RELEASES } from '@colonnade/test-support/releases';
import { skipWithout } from '@colonnade/test-support/servers';

const skip = await skipWithout('nats');

test("0.6.0 shares proposals with this release, and counts no group's or team's approval", {
  skip,
  timeout: 600_000,
}, async () => {
  const lib = path.join(await installRelease(RELEASES['0.6']), 'lib');
  await using teams = await startTeamsWorld();
  const { world, admin } = teams;
  // 0.6.0 refuses a SIGN_IN_FILE with `teams`.
  const startOld = () => world.startApi({ SIGN_IN_FILE: '' }, path.join(lib, 'pillar-api.cjs'));
  await sendOk(admin, 'PUT /review', { enabled: true });
  await sendOk(admin, 'PUT /masters/m1/minions/web-1', { collections: ['web'] }, IF_ABSENT);
  const editor = await createToken(admin, 'editor', 'editor');
  const boss = await createToken(admin, 'boss', 'viewer');
  const protection = { collection: 'web', approvers: ['boss', 'lead'], approver_groups: ['web'] };
  const protect = () => sendAs(admin, 'PUT /protections/web', protection, IF_ABSENT);
  {
    await using _ = await startOld();
    assertRefused(await protect(), 409, /earlier release cannot read approver groups: pillar-api/u);
  }

  const lead = await teams.createMember('web', ['viewer'], 'lead');
  const body = { sub: 'member', roles: ['viewer'], team_roles: [{ role: 'viewer', team: 'web' }] };
  const member = { ...admin, token: (await sendOk(admin, 'POST /tokens', body)).token };
  assert.equal((await protect()).status, 201);
  const { url: old } = await startOld();
  const current = admin.url;
  const withUrl = (url: string, user: ApiUser) => ({ ...user, url });

  for (const [proposing, approving, applying] of [
    [old, old, current],
    [old, current, old],
    [current, old, current],
    [current, current, old],
  ] as const) {
    const id = await propose(withUrl(proposing, editor), 'web');
    assert.equal((await approve(withUrl(approving, boss), id)).status, 200);
    assert.equal((await apply(withUrl(applying, editor), id)).state, 'applied');
  }

  assert.equal((await writePillar(withUrl(old, editor), 'web')).status, 409);
  for (const approver of [lead, member]) {
    const id = await propose(editor, 'web');
    assert.equal((await approve(approver, id)).status, 200);
    assertRefused(await apply(withUrl(old, editor), id), 409, /needs 1 approval, and has 0/u);
    assert.equal((await apply(editor, id)).state, 'applied');
  }

  const env = { HOME: world.dir, COLONNADE_URL: current, COLONNADE_TOKEN: world.adminToken };
  const runOldCli = (...args: string[]) =>
    execFileSync(process.execPath, [path.join(lib, 'colonnade.cjs'), ...args], { env, encoding: 'utf8' });
  assert.match(runOldCli('proposal', 'get', String(await propose(editor, 'web'))), /needs 1 approval/u);
  assert.match(runOldCli('protection', 'list'), /boss/u);
  assert.match(runOldCli('token', 'list'), /lead/u);
});
