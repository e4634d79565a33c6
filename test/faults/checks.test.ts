import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { type BridgeReply, ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import type { ApiClient } from '@colonnade/embedded';
import type { RunningServer } from '@colonnade/embedded/servers';
import { createRandom } from '@colonnade/test-support/random';
import type { StreamedEvent } from '@colonnade/test-support/streams';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, type Value } from '@colonnade/value';
import { checkLeaks } from './checks/check-run.ts';
import type { RegisterVersion } from './checks/ground-truth.ts';
import { checkHealth } from './checks/health.ts';
import { checkEvents, checkWrites } from './checks/writes.ts';
import { createHistory, type RegisterOperation, type RunHistory, recordAttempt } from './history.ts';
import { watchForCrash } from './inject.ts';
import { buildCanary, buildRegisterValue, REGISTERS } from './workload/estate.ts';
import { createSender } from './workload/http.ts';
import { requestAndRecordPillar } from './workload/master.ts';

/**
 * Runs the checks on made-up histories. They must detect each kind of violation, and report nothing for a correct
 * history.
 */

const CANARY = buildCanary(7);
const WEB = 'm1/web';
const listViolationKinds = ({ violations }: RunHistory) => violations.map(({ kind }) => kind);

const buildVersion = (tick: number, id: string): RegisterVersion => ({ tick, id, pid: 'p1', op: 'update' });
const buildEvent = (tick: number, pid = 'p1'): StreamedEvent => ({
  id: `e.${tick}.0`,
  type: 'pillar.updated',
  tick,
  data: { pid },
});

function findWriteViolations(
  outcome: RegisterOperation['outcome'],
  versions: readonly RegisterVersion[],
): string[] {
  const history = createHistory();
  const times = { call: 1, return: 2 };
  const write = { client: 1, key: 'k', kind: 'cas', expect: 'a', value: 'b', tick: 2, pid: 'p1' } as const;
  history.operations.push({ ...write, ...times, outcome });
  checkWrites(history, new Map([['k', versions]]));
  return listViolationKinds(history);
}

test('detects a write that was applied although refused, or applied twice', () => {
  assert.deepEqual(findWriteViolations('ok', [buildVersion(1, 'a'), buildVersion(2, 'b')]), []);
  assert.deepEqual(findWriteViolations('ok', [buildVersion(1, 'a'), buildVersion(3, 'b')]), ['lost write']);
  assert.deepEqual(findWriteViolations('refused', [buildVersion(1, 'a')]), []);
  assert.deepEqual(findWriteViolations('refused', [buildVersion(2, 'b')]), ['refused write applied']);
  assert.deepEqual(findWriteViolations('unknown', [buildVersion(2, 'b'), buildVersion(3, 'b')]), [
    'write applied twice',
  ]);
});

test('detects an event for a change that never happened', () => {
  const findViolations = (events: readonly StreamedEvent[]) => {
    const history = createHistory();
    checkEvents(history, new Map([['k', [buildVersion(1, 'a')]]]), events);
    return listViolationKinds(history);
  };
  assert.deepEqual(findViolations([buildEvent(1)]), []);
  assert.deepEqual(findViolations([buildEvent(1), buildEvent(2)]), ['event of nothing']);
});

test("detects a secret in any component's files, even in base64", async () => {
  await using dir = await tempDir('leaks');
  const findViolations = async (text: string) => {
    await writeFile(path.join(dir.path, 'some.log'), text);
    const history = createHistory();
    await checkLeaks(history, [dir.path], CANARY);
    return listViolationKinds(history);
  };
  assert.deepEqual(await findViolations('nothing'), []);
  assert.deepEqual(await findViolations(`x ${CANARY} y`), ['leak']);
  assert.deepEqual(await findViolations(`x ${Buffer.from(`y${CANARY}z`).toString('base64')}`), ['leak']);
});

test('detects HTTP errors that blame the caller, cannot be retried, or contain a secret', async () => {
  const findViolations = async (
    status: number,
    problem: object,
    headers: Record<string, string> = { 'retry-after': '1' },
  ) => {
    const history = createHistory();
    const response = { status, headers: new Headers(headers), value: fromPlain(problem) };
    const send = createSender({ send: async () => response } as unknown as ApiClient, history, CANARY);
    const { outcome } = await send('PUT', '/pillars/p1');
    return [outcome, ...listViolationKinds(history)];
  };
  assert.deepEqual(await findViolations(412, { code: 'precondition_failed' }), ['refused']);
  assert.deepEqual(await findViolations(503, { code: 'unavailable' }), ['unknown']);
  assert.deepEqual(await findViolations(503, { code: 'unavailable' }, {}), ['unknown', 'wrong refusal']);
  assert.deepEqual(await findViolations(403, { code: 'forbidden' }), ['refused', 'wrong refusal']);
  assert.deepEqual(await findViolations(500, { code: 'internal' }), ['unknown', 'wrong refusal']);
  assert.deepEqual(await findViolations(503, { code: 'unavailable', detail: CANARY }), ['unknown', 'leak']);
});

const webRegisters = REGISTERS.filter(({ seenBy }) => seenBy.includes(WEB));
const buildCompletePillar = (): Record<string, Value> =>
  Object.fromEntries(
    webRegisters.map(({ name, isSecret }) => [
      name,
      buildRegisterValue('w1-1', isSecret ? CANARY : undefined),
    ]),
  );

async function recordReply(reply: BridgeReply | Error): Promise<RunHistory> {
  const history = createHistory();
  const requestPillar = async () => {
    if (reply instanceof Error) throw reply;
    return reply;
  };
  const stop = new AbortController().signal;
  await requestAndRecordPillar(
    {
      client: 1,
      master: 'm1',
      ttlMs: 2000,
      random: createRandom(1),
      requestPillar,
      history,
      canary: CANARY,
      stop,
    },
    WEB,
  );
  return history;
}

const findPillarViolations = async (pillar: Record<string, Value>) => {
  const history = await recordReply({ id: 'x', ok: true, pillar, clock: 5n } as unknown as BridgeReply);
  assert.equal(history.merges.length, 1);
  return listViolationKinds(history);
};
const findRefusalViolations = async (code: ErrorCode, message = '') =>
  listViolationKinds(
    await recordReply({ id: 'x', ok: false, error: { code, message } } as unknown as BridgeReply),
  );

test("detects merged pillars with a torn value, an undecrypted secret, or another minion's value", async () => {
  const plain = webRegisters.find((register) => !register.isSecret);
  const secret = webRegisters.find((register) => register.isSecret);
  assert.ok(plain && secret);
  assert.deepEqual(await findPillarViolations(buildCompletePillar()), []);
  const { float: _, ...torn } = buildRegisterValue('w1-1', undefined) as Record<string, Value>;
  assert.deepEqual(await findPillarViolations({ ...buildCompletePillar(), [plain.name]: torn }), [
    'torn value',
  ]);
  const asInteger = { ...(buildRegisterValue('w1-1', undefined) as Record<string, Value>), float: 1n };
  assert.deepEqual(await findPillarViolations({ ...buildCompletePillar(), [plain.name]: asInteger }), [
    'torn value',
  ]);
  assert.deepEqual(
    await findPillarViolations({ ...buildCompletePillar(), [secret.name]: fromPlain({ $enc: { v: 1 } }) }),
    ['torn value'],
  );
  assert.deepEqual(await findPillarViolations({ ...buildCompletePillar(), theirs: 1n }), ['foreign pillar']);
});

test('detects merge errors that blame the master, are malformed, or contain a secret', async () => {
  assert.deepEqual(await findRefusalViolations('unavailable'), []);
  assert.deepEqual(await findRefusalViolations('forbidden'), ['wrong refusal']);
  assert.deepEqual(await findRefusalViolations('unavailable', `cannot open ${CANARY}`), ['leak']);
  assert.deepEqual(listViolationKinds(await recordReply(new ColonnadeError('unavailable', ''))), []);
  assert.deepEqual(listViolationKinds(await recordReply(new TypeError('x is not a function'))), [
    'wrong reply',
  ]);
});

test('detects a process that exits on its own, and restarts it', async () => {
  const history = createHistory();
  const exits = [{ code: 1, signal: null }];
  let restarts = 0;
  const part = {
    waitForUnexpectedExit: () => (exits.length > 0 ? Promise.resolve(exits.pop()) : new Promise(() => {})),
    restart: async () => {
      restarts += 1;
    },
  } as unknown as RunningServer;
  watchForCrash('crypto-kms', part, history);
  await waitFor('its start', () => restarts > 0);
  assert.deepEqual(history.violations, [{ kind: 'ended by itself', detail: 'crypto-kms: exit code 1' }]);
});

test('health is silent only if it lists nothing after a client has failed for 45 seconds in a row', () => {
  /** The client fails once a second for a minute, and `health` answers once, at `second`. */
  const findViolations = (second: number, problems: string[], servedAt?: number) => {
    const history = createHistory();
    for (let attemptSecond = 0; attemptSecond <= 60; attemptSecond += 1)
      recordAttempt(history, 'a client', attemptSecond * 1e6, attemptSecond === servedAt);
    history.health.push({ call: second * 1e6, return: second * 1e6, problems });
    checkHealth(history);
    return history.violations.map(({ kind }) => kind);
  };
  assert.deepEqual(findViolations(50, []), ['silent health']);
  assert.deepEqual(findViolations(50, ['Redis is unreachable']), []);
  assert.deepEqual(findViolations(40, []), []);
  assert.deepEqual(findViolations(61, []), []);
  assert.deepEqual(findViolations(50, [], 20), []);
});
