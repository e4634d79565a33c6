import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { cp, mkdir } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { encodeTree, pillarAad, rootTarget, zEnc } from '@colonnade/contracts';
import {
  type EstateReader,
  type EstateStore,
  openSqliteReader,
  openSqliteStore,
} from '@colonnade/estate-store';
import { type KekProvider, openValue, sealValue } from '@colonnade/keyring';
import { type KillPoint, killAtEachStep, runKillable } from '@colonnade/test-support/die-at';
import { tempDir } from '@colonnade/test-support/temp';
import type { Value } from '@colonnade/value';
import { createRewrapKeys, NEW_KID, OLD_KID, rewrapAndClose } from './rewrap-helpers.ts';

const program = fileURLToPath(new URL('./fixtures/rewrap-act.ts', import.meta.url));
/** Enough pillars for more than one step of the rewrap, some of them with history. */
const PILLARS = 130;
const PILLARS_WITH_HISTORY = 40;
const MIN_COMMITS = 6;

const HEX_KEYS = [randomBytes(32).toString('hex'), randomBytes(32).toString('hex')];
const KEYS = createRewrapKeys(HEX_KEYS);
const OLD_KEYS: KekProvider = { ...KEYS, active: () => KEYS.find(OLD_KID) ?? assert.fail() };
const buildAad = (name: string) => pillarAad({ ...rootTarget, name });
const seal = (name: string, text: string) => encodeTree(zEnc, sealValue(OLD_KEYS, buildAad(name), text));

async function fill(store: EstateStore): Promise<void> {
  const names = Array.from({ length: PILLARS }, (_, i) => `s${i}`);
  const creates = names.map((name) => {
    const record = { pid: name, ...rootTarget, name, value: seal(name, `first of ${name}`), isSecret: true };
    return { kind: 'pillar.create' as const, record };
  });
  await store.write({ mutations: creates, events: [], by: 'ann', atMs: 1 });
  const updates = names.slice(0, PILLARS_WITH_HISTORY).map((pid) => {
    const value = seal(pid, `second of ${pid}`);
    return { kind: 'pillar.update' as const, pid, value, isSecret: true, expectTick: undefined };
  });
  await store.write({ mutations: updates, events: [], by: 'ann', atMs: 2 });
}

/** Reads the secrets as a merge would. Every one must decrypt, regardless of concurrent work. */
async function mergeOnce(reader: EstateReader, keys: KekProvider): Promise<{ name: string; tick: number }[]> {
  const emptyQuery = { since: undefined, collections: false, masters: [], minions: [] };
  const { scopes } = await reader.snapshot({ ...emptyQuery, scopes: [rootTarget.pillarenv] });
  const rows = scopes.get(rootTarget.pillarenv) ?? [];
  assert.equal(rows.length, PILLARS);
  return rows.map(({ name, value, tick }) => {
    const expectedVersion = Number(name.slice(1)) < PILLARS_WITH_HISTORY ? 'second' : 'first';
    assert.equal(openValue(keys, buildAad(name), value), `${expectedVersion} of ${name}`);
    return { name, tick };
  });
}

async function decryptHistory(store: EstateStore, keys: KekProvider): Promise<Value[]> {
  const plaintexts: Value[] = [];
  for (let i = 0; i < PILLARS_WITH_HISTORY; i++)
    for (const { value, name } of await store.listVersions(`s${i}`))
      plaintexts.push(openValue(keys, buildAad(name), value as Value));
  return plaintexts;
}

test('after pillar-api is killed with -9 at any commit of a rewrap, every secret decrypts and the rewrap can finish', async () => {
  await using dir = await tempDir('rewrap-steps');
  const templateDir = path.join(dir.path, 'given');
  await mkdir(templateDir);
  {
    await using store = await openSqliteStore({ path: path.join(templateDir, 'estate.sqlite') });
    await fill(store);
  }
  const killPointFile = path.join(dir.path, 'order');
  const expectedHistory = Array.from({ length: PILLARS_WITH_HISTORY }, (_, i) => [
    `first of s${i}`,
    `second of s${i}`,
  ]).flat();

  async function dieAt(step: number, when: KillPoint['when']): Promise<boolean> {
    const folder = path.join(dir.path, `${when}-${step}`);
    await cp(templateDir, folder, { recursive: true });
    const file = path.join(folder, 'estate.sqlite');
    await using merger = await openSqliteReader({ path: file });
    const ticks = await mergeOnce(merger, KEYS);
    const killPoint = JSON.stringify({ step, when, below: folder });
    let isOver = false;
    const running = runKillable(program, killPointFile, [killPoint, file, ...HEX_KEYS]).finally(() => {
      isOver = true;
    });
    do {
      await mergeOnce(merger, KEYS);
      // Leave the other process time to work.
      await delay(10);
    } while (!isOver);
    const isDone = await running;

    await using store = await openSqliteStore({ path: file });
    assert.deepEqual(await mergeOnce(merger, KEYS), ticks, `${when} ${step}: no pillar has changed`);
    assert.deepEqual(await decryptHistory(store, KEYS), expectedHistory);
    await rewrapAndClose(store, KEYS);
    const newKeyOnly = createRewrapKeys(HEX_KEYS, 'new');
    assert.deepEqual(await mergeOnce(merger, newKeyOnly), ticks);
    assert.deepEqual(await decryptHistory(store, newKeyOnly), expectedHistory);
    assert.deepEqual([...(await store.countKeyUse()).keys()], [NEW_KID]);
    assert.deepEqual(await store.readClosedKids(), [OLD_KID]);
    assert.deepEqual(await store.readOutbox(10), []);
    return isDone;
  }

  const commits = await killAtEachStep(dieAt);
  assert.ok(commits >= MIN_COMMITS, `${commits} commits`);
});
