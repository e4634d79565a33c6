import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { createBundledCli, getStackEnv } from '@colonnade/test-support/cli/harness';
import { getCaseCount, isSoakTest } from '@colonnade/test-support/generated-cases';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { copyRedisLibrary } from '@colonnade/test-support/salt';
import { seed } from '@colonnade/test-support/seed';
import { startTestStack } from '@colonnade/test-support/stack';
import {
  isMapping,
  orderedEntries,
  parseValue,
  stringifyOrdered,
  toOrderedObject,
  type Value,
  type ValueObject,
} from '@colonnade/value';
import { findSaltSkipReason } from '../salt/full-stack.ts';
import { createKeyring } from './keyring.ts';
import { createRandomEstate, MASTER } from './random-estate.ts';

const here = import.meta.dirname;
const skip = await findSaltSkipReason();

for (let index = 0; index < getCaseCount(10); index += 1)
  test(
    `Salt reads the same pillars from a rendered tree as from the bridge, for seed ${seed + index}`,
    { skip, timeout: 600_000 },
    () => compareEstate(seed + index),
  );

async function compareEstate(estateSeed: number): Promise<void> {
  const { records, grains, secrets } = await createRandomEstate(estateSeed);
  await using world = await startTestStack();
  const environment = getStackEnv(world);
  await using cli = await createBundledCli(environment);
  const run = async (line: string, env = {}) => {
    const { code, stdout, stderr } = await cli.pipe(line.split(' '), { env });
    assert.equal(code, 0, `${line}\n${stdout}${stderr}`);
  };
  const save = (file: string, text: string) => writeFile(path.join(cli.dir, file), text);
  const python = await ensureVenv(
    'salt-3008',
    await readRequirements(path.join(here, '../salt/requirements-3008.txt')),
  );
  await copyRedisLibrary(path.join(cli.dir, 'lib'));
  const compilePillars = async (...source: string[]) => {
    const PYTHONPATH = [path.join(cli.dir, 'lib'), path.join(here, '../../infra/salt')].join(path.delimiter);
    const options = { cwd: cli.dir, env: { ...process.env, PYTHONPATH }, maxBuffer: 2 ** 26 };
    const args = ['-W', 'ignore', path.join(here, 'compare_pillars.py'), ...source];
    return parseValue((await promisify(execFile)(python, args, options)).stdout) as ValueObject;
  };

  const { redisUser: username, redisPassword: password, token } = await world.addMaster(MASTER);
  await save('estate.ndjson', records.map((record) => `${stringifyOrdered(record)}\n`).join(''));
  await save('grains.json', stringifyOrdered(grains));
  await save('secrets.json', stringifyOrdered(secrets));
  await run('import estate.ndjson --yes');
  await run('pull estate');
  const bridge = {
    master: MASTER,
    port: world.stack.redis.port,
    username,
    password,
    token,
    budget_ms: 10_000,
  };
  const inventories = {
    api_url: world.stack.api.url,
    inventory_token_file: environment.COLONNADE_TOKEN_FILE,
    inventory_grains: ['site'],
  };
  const served = await compilePillars('bridge', JSON.stringify({ ...bridge, ...inventories }));

  await run('render estate --out pillar --grains grains.json --secrets secrets.json', {
    COLONNADE_URL: '',
    COLONNADE_TOKEN_FILE: '',
  });
  const rendered = await compilePillars('local', path.join(cli.dir, 'pillar'));
  assert.deepEqual(Object.keys(rendered), Object.keys(grains));
  for (const [id, pillar] of orderedEntries(rendered)) {
    const renderedValue = stripStatus(pillar);
    const servedValue = stripStatus(served[id]);
    const actual = stringifyOrdered(fillStandIns(renderedValue, servedValue));
    const expected = stringifyOrdered(servedValue);
    const differsAt = actual.split('').findIndex((unit, i) => unit !== expected[i]);
    const getExcerpt = (text: string) => text.slice(Math.max(0, differsAt - 100), differsAt + 100);
    assert.ok(actual === expected, `${id} differs:\n${getExcerpt(actual)}\n${getExcerpt(expected)}`);
  }

  if (!isSoakTest) return;
  using keyring = createKeyring(cli.dir);
  await run('render --out encrypted --gpg master', keyring.env);
  const decrypted = await compilePillars('local', path.join(cli.dir, 'encrypted'));
  for (const id of Object.keys(grains))
    assert.equal(stringifyOrdered(decrypted[id] ?? null), stringifyOrdered(stripStatus(served[id])), id);
}

/** Keeps only the collections of the `colonnade` key. */
function stripStatus(pillar: Value | undefined): Value {
  const { collections } = (pillar as ValueObject).colonnade as ValueObject;
  assert.ok(Array.isArray(collections));
  const others = orderedEntries(pillar as ValueObject).filter(([name]) => name !== 'colonnade');
  return toOrderedObject([...others, ['colonnade', { collections }]]);
}

/** The secrets that --secrets doesn't supply, and generated passwords and keys. */
const UNKNOWABLE = /unknown$|^(?:[A-Za-z0-9]{16}){1,2}$|^ssh-ed25519 |^-----BEGIN OPENSSH/u;

/** Replaces each stand-in with the real value, provided that the files couldn't have known it. */
function fillStandIns(renderedValue: Value, servedValue: Value | undefined): Value {
  if (typeof renderedValue === 'string')
    return renderedValue.includes('STANDIN') &&
      typeof servedValue === 'string' &&
      UNKNOWABLE.test(servedValue)
      ? servedValue
      : renderedValue;
  if (Array.isArray(renderedValue) && Array.isArray(servedValue))
    return renderedValue.map((item, i) => fillStandIns(item, servedValue[i]));
  if (!isMapping(renderedValue) || !isMapping(servedValue)) return renderedValue;
  return toOrderedObject(
    orderedEntries(renderedValue).map(([key, value]) => [key, fillStandIns(value, servedValue[key])]),
  );
}
