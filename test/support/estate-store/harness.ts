import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import type {
  EstateReader,
  EstateSnapshot,
  EstateStore,
  Mutation,
  OutboxDraft,
  WriteBatch,
} from '@colonnade/estate-store';
import { fromPlain, type Value } from '@colonnade/value';

/** An adapter's fixture for the suite: one empty estate that can be opened any number of times. */
export interface EstateHarness extends AsyncDisposable {
  openStore(options?: StoreOptions): Promise<EstateStore>;
  openReader(): Promise<EstateReader>;
  /**
   * Starts a process that opens this estate and calls `runSuiteWriter`. Its stdout is piped and its stderr inherited.
   */
  spawnWriter(): ChildProcess;
}

/** The runner's preloads, with which a writer loads the bundled libraries and starts several times faster. */
export const PRELOADS = process.execArgv.filter((flag) => flag.startsWith('--import='));

export type StoreOptions = { changeTicksKept?: number; newIncarnation?: boolean };

export type CreateHarness = () => Promise<EstateHarness>;

/** Runs a test on an empty estate with one open store. */
export async function withStore(
  create: CreateHarness,
  test: (store: EstateStore, harness: EstateHarness) => Promise<void>,
  options: StoreOptions = {},
): Promise<void> {
  await using harness = await create();
  await using store = await harness.openStore(options);
  await test(store, harness);
}

export const NOW_MS = 1_700_000_000_000;

export function batch(
  mutations: readonly Mutation[],
  events: readonly OutboxDraft[] = [],
  overrides: Partial<WriteBatch> = {},
): WriteBatch {
  return { mutations, events, by: 'ada', atMs: NOW_MS, ...overrides };
}

type PillarDraft = Extract<Mutation, { kind: 'pillar.create' }>['record'];

export function createPillar(pid: string, overrides: Partial<PillarDraft> = {}): Mutation {
  const value = fromPlain({ of: pid });
  const record = {
    pid,
    tgtType: 'root',
    tgtId: 'root',
    pillarenv: 'base',
    name: pid,
    value,
    isSecret: false,
  };
  return { kind: 'pillar.create', record: { ...(record as PillarDraft), ...overrides } };
}

export function updatePillar(pid: string, value: Value, expectTick?: number): Mutation {
  return { kind: 'pillar.update', pid, value, isSecret: false, expectTick };
}

export function deletePillar(pid: string, expectTick?: number): Mutation {
  return { kind: 'pillar.delete', pid, expectTick };
}

type MutationByKind<K extends Mutation['kind']> = Extract<Mutation, { kind: K }>;

export function putCollection(
  id: string,
  overrides: Partial<MutationByKind<'collection.put'>['record']> = {},
): MutationByKind<'collection.put'> {
  return {
    kind: 'collection.put',
    expect: 'absent',
    record: { id, name: id, parentId: undefined, owner: 'ada', ...overrides },
  };
}

export function putMaster(
  id: string,
  overrides: Partial<MutationByKind<'master.put'>['record']> = {},
): MutationByKind<'master.put'> {
  const record = {
    id,
    envs: ['prod'],
    tokenIds: ['jti-1'],
    onUnknownMinion: 'register' as const,
    ...overrides,
  };
  return { kind: 'master.put', expect: 'absent', record };
}

export function putMinion(
  master: string,
  id: string,
  collections: readonly string[] = [],
): MutationByKind<'minion.put'> {
  return { kind: 'minion.put', expect: 'absent', record: { master, id, collections, registeredBy: 'ada' } };
}

export function putToken(
  id: string,
  overrides: Partial<MutationByKind<'token.put'>['record']> = {},
): MutationByKind<'token.put'> {
  const record = { id, hash: 'ab'.repeat(32), sub: 'ada', roles: ['viewer' as const], createdAtMs: NOW_MS };
  const unset = { scopedRoles: [], expiresAtMs: undefined, lastUsedAtMs: undefined };
  return { kind: 'token.put', expect: 'absent', record: { ...record, ...unset, ...overrides } };
}

export function putTemplate(
  id: string,
  overrides: Partial<MutationByKind<'template.put'>['record']> = {},
): MutationByKind<'template.put'> {
  return { kind: 'template.put', expect: 'absent', record: { id, name: id, schema: true, ...overrides } };
}

/** A task from the template `t1`, for `web1` of `m1`. */
export function createTask(
  id: string,
  overrides: Partial<MutationByKind<'task.create'>['record']> = {},
): MutationByKind<'task.create'> {
  const minions = [{ master: 'm1', id: 'web1' }];
  const record = { id, templateId: 't1', minions, collections: [], expiresAtMs: undefined };
  return { kind: 'task.create', record: { ...record, ...overrides } };
}

export function event(data: unknown): OutboxDraft {
  return { type: 'pillar.changed', subject: 'base', data: fromPlain(data) };
}

/** Writes the mutations and returns the new tick. */
export async function writeTick(store: EstateStore, ...mutations: readonly Mutation[]): Promise<number> {
  const result = await store.write(batch(mutations));
  return result.clock.tick;
}

export async function assertRefused(promise: Promise<unknown>, code: ErrorCode, label = ''): Promise<void> {
  const outcome = await promise.then(
    () => 'nothing was refused',
    (error: unknown) => error,
  );
  assert.ok(outcome instanceof ColonnadeError, `${label}: ${String(outcome)}`);
  assert.equal(outcome.code, code, `${label}: ${outcome.message}`);
}

/**
 * Asserts that exactly one of two competing writes wins and that the other fails with this code. Returns the winner's
 * index.
 */
export function assertOneWins(outcomes: readonly PromiseSettledResult<unknown>[], code: ErrorCode): number {
  const winners = outcomes.flatMap(({ status }, index) => (status === 'fulfilled' ? [index] : []));
  assert.equal(winners.length, 1, 'exactly one wins');
  for (const outcome of outcomes) {
    if (outcome.status === 'rejected') assert.equal((outcome.reason as ColonnadeError).code, code);
  }
  return winners[0] as number;
}

/** Reads a snapshot that contains only the requested parts. */
export function takeSnapshot(
  reader: EstateReader,
  query: Partial<Parameters<EstateReader['snapshot']>[0]> = {},
): Promise<EstateSnapshot> {
  return reader.snapshot({
    since: undefined,
    scopes: [],
    collections: false,
    masters: [],
    minions: [],
    ...query,
  });
}

/** Reads everything that the store exposes of a small estate, for before-and-after comparisons. */
export async function dumpStore(store: EstateStore): Promise<unknown> {
  const fullPage = { after: undefined, limit: 500 };
  const tgtTypes = ['root', 'collection', 'minion', 'task_tpl', 'task'] as const;
  const pillars = await store.listPillars({ tgtTypes }, fullPage);
  return {
    clock: (await takeSnapshot(store)).clock,
    pillars,
    versions: await Promise.all(pillars.rows.map(({ pid }) => store.listVersions(pid))),
    collections: await store.listCollections(),
    masters: await store.listMasters(),
    minions: await store.listMinions({}, fullPage),
    tokens: await store.listTokens(),
    outbox: await store.readOutbox(10_000),
  };
}

/** A replacer for `JSON.stringify`, which cannot serialize a bigint. */
export function bigintReplacer(_key: string, value: unknown): unknown {
  return typeof value === 'bigint' ? String(value) : value;
}

/** Polls until `poll` returns a value. The default limit is generous because the machine may be busy. */
export async function waitFor<T>(poll: () => Promise<T | undefined>, timeoutMs = 10_000): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const result = await poll();
    if (result !== undefined) return result;
    assert.ok(performance.now() < deadline, 'waited in vain');
    await delay(5);
  }
}
