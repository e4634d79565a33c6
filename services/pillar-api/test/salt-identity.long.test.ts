import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { createApiClient } from '@colonnade/embedded';
import { startApiWorld, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { findPython } from '@colonnade/test-support/python';

const run = promisify(execFile);
const DAY_S = 86_400;
const ENGINES = path.join(import.meta.dirname, '../../../infra/salt/colonnade_salt/engines');

/**
 * Runs one engine check as if the given number of seconds had passed. With `lost`, pillar-api's response is dropped.
 */
const KEEP_IDENTITY_SCRIPT = `
import json, sys, time
sys.path.insert(0, sys.argv[1])
import colonnade_identity as engine
options, late = json.loads(sys.argv[2]), float(sys.argv[3])
if sys.argv[4:] == ["lost"]:
    call_api = engine.call_api
    def lose(*asked):
        call_api(*asked)
        raise engine.ApiError("the connection broke")
    engine.call_api = lose
try:
    def clock():
        now = engine.read_clock()
        return now._replace(wall=now.wall + late, boot=now.boot + late)
    print(engine.keep(options, clock))
except engine.IdentityError as error:
    print("refused:", error)
`;

test('the engine enrolls with a real pillar-api even after a lost response, keeps its own file, renews, recovers, and learns of a revocation', async () => {
  await using world = await startApiWorld();
  const { command } = await findPython('3.14');
  await world.admin.call('POST', '/masters', { id: 'salt-east' });
  const enrollment = toPlainBody(await world.admin.call('POST', '/masters/salt-east/enrolments'));
  const identityFile = path.join(world.dir, 'salt-identity');
  const enrollmentFile = path.join(world.dir, 'salt-once');
  await writeFile(enrollmentFile, `${enrollment.token}\n`, { mode: 0o600 });
  const options = { identity_file: identityFile, enrol_token_file: enrollmentFile, api_url: world.api.url };
  const runKeepIdentity = async (lateS = 0, ...lost: string[]) =>
    (
      await run(command, [
        '-c',
        KEEP_IDENTITY_SCRIPT,
        ENGINES,
        JSON.stringify(options),
        String(lateS),
        ...lost,
      ])
    ).stdout.trim();
  const fetchIdentity = async () => {
    const { token } = JSON.parse(await readFile(identityFile, 'utf8')) as { token: string };
    return toPlainBody(await createApiClient(world.api.url, token).send('GET', '/identity'));
  };

  assert.equal(await runKeepIdentity(0, 'lost'), 'refused: the connection broke');
  assert.equal((await stat(`${identityFile}.enrolling`)).mode & 0o777, 0o600);
  assert.equal(await runKeepIdentity(), 'enrolled');
  const files = (await readdir(world.dir)).filter((name) => name.startsWith('salt-'));
  assert.deepEqual(files.sort(), ['salt-identity', 'salt-identity.lock']);
  assert.equal((await stat(identityFile)).mode & 0o777, 0o600);
  const first = await fetchIdentity();
  assert.deepEqual([first.sub, first.sid], ['master:salt-east', enrollment.id]);
  assert.equal(await runKeepIdentity(), 'fresh');
  assert.equal(await runKeepIdentity(500), 'renewed');
  const second = await fetchIdentity();
  assert.equal(second.sub, 'master:salt-east');
  assert.notEqual(second.jti, first.jti);

  assert.equal(await runKeepIdentity(DAY_S), 'recovered');
  assert.equal((await fetchIdentity()).sid, enrollment.id);

  // A copy of the one-time token is useless to a host without the key.
  await writeFile(enrollmentFile, `${enrollment.token}\n`, { mode: 0o600 });
  await rename(identityFile, `${identityFile}.aside`);
  assert.match(await runKeepIdentity(), /refused: .*401 \(unauthorized\)/u);
  await rename(`${identityFile}.aside`, identityFile);
  assert.equal(await runKeepIdentity(2 * DAY_S), 'recovered');
  await rm(enrollmentFile);

  await world.admin.call('DELETE', `/masters/salt-east/tokens/${enrollment.id}`);
  for (const lateS of [2 * DAY_S + 500, 3 * DAY_S])
    assert.match(await runKeepIdentity(lateS), /refused: .*401 \(unauthorized\).*colonnade master enrol/u);
  const nextEnrollment = toPlainBody(await world.admin.call('POST', '/masters/salt-east/enrolments'));
  await writeFile(enrollmentFile, `${nextEnrollment.token}\n`, { mode: 0o600 });
  assert.equal(await runKeepIdentity(3 * DAY_S), 'enrolled');
  assert.equal(await runKeepIdentity(4 * DAY_S), 'recovered');
  assert.equal((await fetchIdentity()).sid, nextEnrollment.id);
});
