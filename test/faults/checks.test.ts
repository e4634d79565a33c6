import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { type BridgeReply, ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import type { ApiClient } from '@colonnade/embedded';
import type { RunningServer } from '@colonnade/embedded/servers';
import { fromPlain, type Value } from '@colonnade/value';
import { createRandom } from '../support/random.ts';
import { tempDir } from '../support/temp.ts';
import { waitFor } from '../support/wait-for.ts';
import { checkLeaks } from './checks/check-run.ts';
import { checkHealth } from './checks/health.ts';
import type { StreamedEvent } from './checks/streams.ts';
import type { Version } from './checks/truth.ts';
import { checkEvents, checkWrites } from './checks/writes.ts';
import { createHistory, type History, noteAttempt, type Operation } from './history.ts';
import { watchEnd } from './inject.ts';
import { canaryOf, REGISTERS, valueNamed } from './workload/estate.ts';
import { createSender } from './workload/http.ts';
import { askOnce } from './workload/master.ts';

/**
 * Runs the checks on made-up histories. They must detect each kind of violation, and report nothing for a correct
 * history.
 */

const CANARY = canaryOf(7);
const WEB = 'm1/web';
const kindsOf = ({ violations }: History) => violations.map(({ kind }) => kind);

const version = (tick: number, id: string): Version => ({ tick, id, pid: 'p1', op: 'update' });
const event = (tick: number, pid = 'p1'): StreamedEvent => ({
  id: `e.${tick}.0`,
  type: 'pillar.updated',
  tick,
  data: { pid },
});

function writesFound(outcome: Operation['outcome'], versions: readonly Version[]): string[] {
  const history = createHistory();
  const times = { call: 1, return: 2 };
  const write = { client: 1, key: 'k', kind: 'cas', expect: 'a', value: 'b', tick: 2, pid: 'p1' } as const;
  history.operations.push({ ...write, ...times, outcome });
  checkWrites(history, new Map([['k', versions]]));
  return kindsOf(history);
}

test('detects a write that was applied although refused, or applied twice', () => {
  assert.deepEqual(writesFound('ok', [version(1, 'a'), version(2, 'b')]), []);
  assert.deepEqual(writesFound('ok', [version(1, 'a'), version(3, 'b')]), ['lost write']);
  assert.deepEqual(writesFound('refused', [version(1, 'a')]), []);
  assert.deepEqual(writesFound('refused', [version(2, 'b')]), ['refused write applied']);
  assert.deepEqual(writesFound('unknown', [version(2, 'b'), version(3, 'b')]), ['write applied twice']);
});

test('detects an event for a change that never happened', () => {
  const found = (events: readonly StreamedEvent[]) => {
    const history = createHistory();
    checkEvents(history, new Map([['k', [version(1, 'a')]]]), events);
    return kindsOf(history);
  };
  assert.deepEqual(found([event(1)]), []);
  assert.deepEqual(found([event(1), event(2)]), ['event of nothing']);
});

test("detects a secret in any component's files, even in base64", async () => {
  await using dir = await tempDir('leaks');
  const found = async (text: string) => {
    await writeFile(path.join(dir.path, 'some.log'), text);
    const history = createHistory();
    await checkLeaks(history, [dir.path], CANARY);
    return kindsOf(history);
  };
  assert.deepEqual(await found('nothing'), []);
  assert.deepEqual(await found(`x ${CANARY} y`), ['leak']);
  assert.deepEqual(await found(`x ${Buffer.from(`y${CANARY}z`).toString('base64')}`), ['leak']);
});

test('detects HTTP errors that blame the caller, cannot be retried, or contain a secret', async () => {
  const found = async (
    status: number,
    problem: object,
    headers: Record<string, string> = { 'retry-after': '1' },
  ) => {
    const history = createHistory();
    const answer = { status, headers: new Headers(headers), value: fromPlain(problem) };
    const send = createSender({ send: async () => answer } as unknown as ApiClient, history, CANARY);
    const { outcome } = await send('PUT', '/pillars/p1');
    return [outcome, ...kindsOf(history)];
  };
  assert.deepEqual(await found(412, { code: 'precondition_failed' }), ['refused']);
  assert.deepEqual(await found(503, { code: 'unavailable' }), ['unknown']);
  assert.deepEqual(await found(503, { code: 'unavailable' }, {}), ['unknown', 'wrong refusal']);
  assert.deepEqual(await found(403, { code: 'forbidden' }), ['refused', 'wrong refusal']);
  assert.deepEqual(await found(500, { code: 'internal' }), ['unknown', 'wrong refusal']);
  assert.deepEqual(await found(503, { code: 'unavailable', detail: CANARY }), ['unknown', 'leak']);
});

const own = REGISTERS.filter(({ seenBy }) => seenBy.includes(WEB));
const whole = (): Record<string, Value> =>
  Object.fromEntries(
    own.map(({ name, isSecret }) => [name, valueNamed('w1-1', isSecret ? CANARY : undefined)]),
  );

async function askedFor(reply: BridgeReply | Error): Promise<History> {
  const history = createHistory();
  const ask = async () => {
    if (reply instanceof Error) throw reply;
    return reply;
  };
  const stop = new AbortController().signal;
  await askOnce(
    {
      client: 1,
      master: 'm1',
      ttlMs: 2000,
      random: createRandom(1),
      ask,
      history,
      canary: CANARY,
      stop,
    },
    WEB,
  );
  return history;
}

const given = async (pillar: Record<string, Value>) => {
  const history = await askedFor({ id: 'x', ok: true, pillar, clock: 5n } as unknown as BridgeReply);
  assert.equal(history.merges.length, 1);
  return kindsOf(history);
};
const refusedWith = async (code: ErrorCode, message = '') =>
  kindsOf(await askedFor({ id: 'x', ok: false, error: { code, message } } as unknown as BridgeReply));

test("detects merged pillars with a torn value, an undecrypted secret, or another minion's value", async () => {
  const [plain, secret] = [own.find((one) => !one.isSecret), own.find((one) => one.isSecret)];
  assert.ok(plain && secret);
  assert.deepEqual(await given(whole()), []);
  const { float: _, ...torn } = valueNamed('w1-1', undefined) as Record<string, Value>;
  assert.deepEqual(await given({ ...whole(), [plain.name]: torn }), ['torn value']);
  const asInteger = { ...(valueNamed('w1-1', undefined) as Record<string, Value>), float: 1n };
  assert.deepEqual(await given({ ...whole(), [plain.name]: asInteger }), ['torn value']);
  assert.deepEqual(await given({ ...whole(), [secret.name]: fromPlain({ $enc: { v: 1 } }) }), ['torn value']);
  assert.deepEqual(await given({ ...whole(), theirs: 1n }), ['foreign pillar']);
});

test('detects merge errors that blame the master, are malformed, or contain a secret', async () => {
  assert.deepEqual(await refusedWith('unavailable'), []);
  assert.deepEqual(await refusedWith('forbidden'), ['wrong refusal']);
  assert.deepEqual(await refusedWith('unavailable', `cannot open ${CANARY}`), ['leak']);
  assert.deepEqual(kindsOf(await askedFor(new ColonnadeError('unavailable', ''))), []);
  assert.deepEqual(kindsOf(await askedFor(new TypeError('x is not a function'))), ['wrong reply']);
});

test('detects a process that exits on its own, and restarts it', async () => {
  const history = createHistory();
  const ended = [{ code: 1, signal: null }];
  let started = 0;
  const part = {
    endedByItself: () => (ended.length > 0 ? Promise.resolve(ended.pop()) : new Promise(() => {})),
    restart: async () => {
      started += 1;
    },
  } as unknown as RunningServer;
  watchEnd('crypto-kms', part, history);
  await waitFor('its start', () => started > 0);
  assert.deepEqual(history.violations, [{ kind: 'ended by itself', detail: 'crypto-kms: exit code 1' }]);
});

test('health is silent only if it lists nothing after a client has failed for 45 seconds in a row', () => {
  /** The client fails once a second for a minute, and `health` answers once, at `second`. */
  const kindsWhen = (second: number, problems: string[], servedAt?: number) => {
    const history = createHistory();
    for (let at = 0; at <= 60; at += 1) noteAttempt(history, 'a client', at * 1e6, at === servedAt);
    history.health.push({ call: second * 1e6, return: second * 1e6, problems });
    checkHealth(history);
    return history.violations.map(({ kind }) => kind);
  };
  assert.deepEqual(kindsWhen(50, []), ['silent health']);
  assert.deepEqual(kindsWhen(50, ['Redis is unreachable']), []);
  assert.deepEqual(kindsWhen(40, []), []);
  assert.deepEqual(kindsWhen(61, []), []);
  assert.deepEqual(kindsWhen(50, [], 20), []);
});
