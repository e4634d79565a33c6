import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { COLLECTIONS_PILLAR_PATH, decodeTree, type Effects, zPlan } from '@colonnade/contracts';
import { createBundledCli, getStackEnv, type TestCli } from '@colonnade/test-support/cli/harness';
import { openShell } from '@colonnade/test-support/cli/shell';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { createRandom } from '@colonnade/test-support/random';
import type { SaltVersion } from '@colonnade/test-support/salt';
import { seed } from '@colonnade/test-support/seed';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { parseValue, stringifyOrdered, type Value, type ValueObject } from '@colonnade/value';
import { diffValues } from '../../services/pillar-api/src/history/diff.ts';
import { findSaltSkipReason } from '../salt/full-stack.ts';
import {
  EDITS,
  type GeneratedEstate,
  generateEstate,
  MASTER,
  MINIONS,
  SPARE_MINION,
  toEstateFiles,
} from './generated-estate.ts';
import { startSaltCompiler } from './salt-compiler.ts';

type Store = 'SQLite' | 'MongoDB';
/** Each minion's pillar with `auto` and in the `dev` environment. */
type Pillars = ReadonlyMap<string, readonly [auto: ValueObject, dev: ValueObject]>;
type ValueChange = { path: string; before?: Value | undefined; after?: Value | undefined };

/** Each commit starts with a different kind of edit, so that even a small sample covers all kinds. */
const KINDS = Object.entries(EDITS);
const COMMITS = getCaseCount(100, KINDS.length + 1);

/** Adds a test that the plan for each generated commit matches the change in the pillars that Salt compiles. */
export async function testPlans(version: SaltVersion, store: Store): Promise<void> {
  const skip = (await findSaltSkipReason()) || (store === 'MongoDB' && (await skipWithoutMongo()));
  test(
    `${COMMITS} plans predict what changes in Salt ${version}, on ${store}`,
    { skip, timeout: 1_200_000 },
    (t) => comparePlans(t, version, store),
  );
}

async function comparePlans(t: TestContext, version: SaltVersion, store: Store): Promise<void> {
  await using mongo = store === 'MongoDB' ? await startTestMongo() : undefined;
  await using world = await startTestStack({ env: mongo ? buildStoreEnv(mongo, mongo.freshDatabase()) : {} });
  await using cli = await createBundledCli(getStackEnv(world));
  const { redisUser: username, redisPassword: password, token } = await world.addMaster(MASTER, ['dev']);
  const bridge = { master: MASTER, port: world.stack.redis.port, username, password, token };
  await using salt = await startSaltCompiler(cli.dir, version, bridge);
  for (const id of [...MINIONS, SPARE_MINION]) await createEstateWriter(world.api).minion(MASTER, id, []);
  const sh = await openShell(cli);
  await sh('git init --quiet --initial-branch=main');
  for (const line of ['review enable', 'repository create main --all', 'pull estate --repository main'])
    await runOk(cli, line);
  const compileAll = async (): Promise<Pillars> => {
    const pillars = new Map();
    for (const id of [...MINIONS, SPARE_MINION])
      pillars.set(id, [await salt.compile(id, undefined), await salt.compile(id, 'dev')]);
    return pillars;
  };

  const random = createRandom(seed);
  let applied = undefined as GeneratedEstate | undefined;
  let before = await compileAll();
  const stats = { commits: 0, withEffects: 0, rows: 0, refused: 0 };
  while (stats.commits < COMMITS) {
    const estate = structuredClone(applied) ?? generateEstate(random);
    const next = KINDS[stats.commits % KINDS.length] as (typeof KINDS)[number];
    const edits = applied ? [next, ...random.pickSome([...KINDS, ...KINDS.slice(0, 1), next], 4)] : [];
    for (const [, edit] of edits) edit(estate, random);
    writeFolder(path.join(cli.dir, 'estate'), estate);
    const subject = `Commit ${stats.commits} of seed ${seed}: ${edits.map(([kind]) => kind).join(', ')}`;
    const { code, stdout, stderr } = await cli.pipe(['plan', 'estate', '--json']);
    assert.ok(code === 0 || code === 7, `${subject}\n${stdout}${stderr}`);
    const { effects, problems, digest } = decodeTree(zPlan.loose(), parseValue(stdout));
    if (problems.length > 0) {
      assert.deepEqual([...new Set(problems.map(({ code }) => code))], ['broken'], `${subject}\n${stdout}`);
      assert.ok(++stats.refused <= 3 * COMMITS, `every plan is refused: ${stdout}`);
      continue;
    }
    const git = (...args: string[]) => execFileSync('git', args, { cwd: cli.dir, env: cli.env });
    git('add', '--all', 'estate');
    git('commit', '--quiet', '--allow-empty', '--message', subject);
    await runOk(cli, `apply estate --confirm ${digest}`);
    const after = await compileAll();
    assert.ok(effects, subject);
    try {
      checkEffects(effects, before, after);
    } catch (cause) {
      throw new Error(`${git('show', '--unified=9')}`, { cause });
    }
    applied = estate;
    before = after;
    stats.commits += 1;
    stats.withEffects += Number(effects.affected > 0);
    stats.rows += effects.changes.length;
  }
  await runOk(cli, 'plan estate --check');
  t.diagnostic(JSON.stringify(stats));
  assert.ok(stats.withEffects > COMMITS / 4, 'too few commits reach a minion');
}

async function runOk(cli: TestCli, line: string): Promise<void> {
  const { code, stdout, stderr } = await cli.pipe(line.split(' '));
  assert.equal(code, 0, `${line}\n${stdout}${stderr}`);
}

function writeFolder(folder: string, estate: GeneratedEstate): void {
  rmSync(path.join(folder, 'collections'), { recursive: true, force: true });
  for (const [file, text] of toEstateFiles(estate)) {
    mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
    writeFileSync(path.join(folder, file), text);
  }
}

/** A row lists up to ten minions, which in this estate is all of them. */
function checkEffects({ changes, affected, more }: Effects, before: Pillars, after: Pillars): void {
  const planned = changes.flatMap((row) =>
    row.minions.map((minion) => {
      const id = minion.slice(`${MASTER}/`.length);
      return `${id} ${row.env ?? 'auto'} ${formatChange(row).replaceAll(`\${colonnade:host}`, id)}`;
    }),
  );
  const actual = [...before].map(([id, previous]) => {
    const [auto = [], dev = []] =
      after.get(id)?.map((current, i) => listDifferences(previous[i] ?? {}, current)) ?? [];
    // An environment lists only the changes that `auto` does not already show.
    const added = dev.filter((line) => !auto.includes(line));
    return [...auto.map((line) => `${id} auto ${line}`), ...added.map((line) => `${id} dev ${line}`)];
  });
  assert.deepEqual(planned.sort(), actual.flat().sort());
  assert.deepEqual([affected, more], [actual.filter((lines) => lines.length > 0).length, false]);
  for (const { count, minions, env, new_minion } of changes) {
    assert.equal(count, minions.length);
    assert.equal(new_minion, env === undefined && minions.includes(`${MASTER}/${SPARE_MINION}`));
  }
}

function listDifferences(previous: ValueObject, current: ValueObject): string[] {
  const getCollections = ({ colonnade }: ValueObject) =>
    new Set((colonnade as ValueObject).collections as string[]);
  const previousCollections = getCollections(previous);
  const currentCollections = getCollections(current);
  const memberships = [
    ...Array.from(previousCollections.difference(currentCollections), (before) =>
      formatChange({ path: COLLECTIONS_PILLAR_PATH, before }),
    ),
    ...Array.from(currentCollections.difference(previousCollections), (after) =>
      formatChange({ path: COLLECTIONS_PILLAR_PATH, after }),
    ),
  ];
  // The rest of the `colonnade` key describes the response.
  const names = new Set([previous, current].flatMap(Object.keys)).difference(new Set(['colonnade']));
  const values = [...names].flatMap((name) => {
    const before = previous[name];
    const after = current[name];
    if (before === undefined || after === undefined) return formatChange({ path: name, before, after });
    return diffValues(before, after).changes.map((change) =>
      formatChange({ ...change, path: name + change.path.replaceAll('/', ':') }),
    );
  });
  return [...memberships, ...values];
}

function formatChange({ path, before, after }: ValueChange): string {
  return `${path} ${[before, after].map((side) => (side === undefined ? 'none' : stringifyOrdered(side))).join(' -> ')}`;
}
