import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { createApiClient } from '@colonnade/embedded';
import { findPython } from '../../../test/support/python.ts';
import { plain, startWorld } from './support.ts';

const run = promisify(execFile);
const DAY_S = 86_400;
const ENGINES = path.join(import.meta.dirname, '../../../infra/salt/colonnade_salt/engines');

/**
 * Runs one engine check as if the given number of seconds had passed. With `lost`, pillar-api's response is dropped.
 */
const KEEP = `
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
  await using world = await startWorld();
  const { command } = await findPython();
  await world.admin.call('POST', '/masters', { id: 'salt-east' });
  const enrolment = plain(await world.admin.call('POST', '/masters/salt-east/enrolments'));
  const identityFile = path.join(world.dir, 'salt-identity');
  const onceFile = path.join(world.dir, 'salt-once');
  await writeFile(onceFile, `${enrolment.token}\n`, { mode: 0o600 });
  const options = { identity_file: identityFile, enrol_token_file: onceFile, api_url: world.api.url };
  const keep = async (lateS = 0, ...lost: string[]) =>
    (
      await run(command, ['-c', KEEP, ENGINES, JSON.stringify(options), String(lateS), ...lost])
    ).stdout.trim();
  const whoIs = async () => {
    const { token } = JSON.parse(await readFile(identityFile, 'utf8')) as { token: string };
    return plain(await createApiClient(world.api.url, token).send('GET', '/identity'));
  };

  assert.equal(await keep(0, 'lost'), 'refused: the connection broke');
  assert.equal((await stat(`${identityFile}.enrolling`)).mode & 0o777, 0o600);
  assert.equal(await keep(), 'enrolled');
  const files = (await readdir(world.dir)).filter((name) => name.startsWith('salt-'));
  assert.deepEqual(files.sort(), ['salt-identity', 'salt-identity.lock']);
  assert.equal((await stat(identityFile)).mode & 0o777, 0o600);
  const first = await whoIs();
  assert.deepEqual([first.sub, first.sid], ['master:salt-east', enrolment.id]);
  assert.equal(await keep(), 'fresh');
  assert.equal(await keep(500), 'renewed');
  const second = await whoIs();
  assert.equal(second.sub, 'master:salt-east');
  assert.notEqual(second.jti, first.jti);

  assert.equal(await keep(DAY_S), 'recovered');
  assert.equal((await whoIs()).sid, enrolment.id);

  // A copy of the one-time token is useless to a host without the key.
  await writeFile(onceFile, `${enrolment.token}\n`, { mode: 0o600 });
  await rename(identityFile, `${identityFile}.aside`);
  assert.match(await keep(), /refused: .*401 \(unauthorized\)/u);
  await rename(`${identityFile}.aside`, identityFile);
  assert.equal(await keep(2 * DAY_S), 'recovered');
  await rm(onceFile);

  await world.admin.call('DELETE', `/masters/salt-east/tokens/${enrolment.id}`);
  for (const lateS of [2 * DAY_S + 500, 3 * DAY_S])
    assert.match(await keep(lateS), /refused: .*401 \(unauthorized\).*colonnade master enrol/u);
  const next = plain(await world.admin.call('POST', '/masters/salt-east/enrolments'));
  await writeFile(onceFile, `${next.token}\n`, { mode: 0o600 });
  assert.equal(await keep(3 * DAY_S), 'enrolled');
  assert.equal(await keep(4 * DAY_S), 'recovered');
  assert.equal((await whoIs()).sid, next.id);
});
