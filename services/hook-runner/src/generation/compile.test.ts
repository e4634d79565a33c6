import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type AffectedMinionInfo, ColonnadeError, LIMITS } from '@colonnade/contracts';
import { fromPlain } from '@colonnade/value';
import { type CompiledMinion, compileMinions, findTouchedMinions } from './compile.ts';

type Bus = Parameters<typeof compileMinions>[0];
type CompileRequest = { minions: { minion_id: string }[] };

const buildMinions = (count: number): AffectedMinionInfo[] =>
  Array.from({ length: count }, (_, i) => {
    const id = `web-${i}`;
    return { master: 'east', id, hostname: id, agent_type: 'salt', roles: [] };
  });
const result = { ok: true, result: { pillar: fromPlain({ a: 1 }), secrets: [] } };
const fakeBus = (respond: (request: CompileRequest) => unknown): Bus => ({
  request: (async (_: unknown, request: CompileRequest) => respond(request)) as unknown as Bus['request'],
});

async function compileAll(
  bus: Bus,
  minions: readonly AffectedMinionInfo[],
  signal = new AbortController().signal,
) {
  const batches: CompiledMinion[][] = [];
  await compileMinions(bus, minions, async (batch) => void batches.push([...batch]), signal);
  return batches;
}

describe('requests to the mergers', () => {
  test('requests the remaining minions after a partial response, until it has them all', async () => {
    const requests: string[][] = [];
    const bus = fakeBus(({ minions }) => {
      requests.push(minions.map(({ minion_id }) => minion_id));
      return { clock: 1, items: minions.slice(0, 3).map(() => result) };
    });
    const batches = await compileAll(bus, buildMinions(8));
    assert.deepEqual(
      requests.map((ids) => [ids[0], ids.length]),
      [
        ['web-0', 8],
        ['web-3', 5],
        ['web-6', 2],
      ],
    );
    assert.deepEqual(
      batches.map((batch) => batch.map(({ minion }) => minion.id)),
      [
        ['web-0', 'web-1', 'web-2'],
        ['web-3', 'web-4', 'web-5'],
        ['web-6', 'web-7'],
      ],
    );
  });

  test('splits many minions into batches and requests each minion once', async () => {
    const sizes: number[] = [];
    const bus = fakeBus(({ minions }) => {
      sizes.push(minions.length);
      return { clock: 1, items: minions.map(() => result) };
    });
    const minions = buildMinions(65);
    const ids = (await compileAll(bus, minions)).flat().map(({ minion }) => minion.id);
    assert.deepEqual(ids.sort(), minions.map(({ id }) => id).sort());
    assert.deepEqual(sizes.sort(), [1, 32, 32]);
  });

  test("a minion's error fails only that minion; a failed request or an empty response fails all remaining minions", async () => {
    let round = 0;
    const bus = fakeBus(({ minions }) => {
      round += 1;
      if (round === 1) {
        return { clock: 1, items: [result, { ok: false, error: { code: 'too_large', message: 'big' } }] };
      }
      if (minions.length === 2) throw new ColonnadeError('unavailable', 'nobody is there');
      return { clock: 1, items: [] };
    });
    const compileCodes = async (count: number) =>
      (await compileAll(bus, buildMinions(count)))
        .flat()
        .map((compiled) => (compiled.result instanceof ColonnadeError ? compiled.result.code : 'ok'));
    assert.deepEqual(await compileCodes(4), ['ok', 'too_large', 'unavailable', 'unavailable']);
    assert.deepEqual(await compileCodes(3), ['internal', 'internal', 'internal']);
  });

  test('stops requesting when the callback fails, and waits for requests in flight before it throws', async () => {
    let requestCount = 0;
    let inFlight = 0;
    const bus = fakeBus(({ minions }) => {
      requestCount += 1;
      return { clock: 1, items: minions.map(() => result) };
    });
    const onBatch = async () => {
      inFlight += 1;
      for (let tick = 0; tick < 10 * inFlight; tick++) await new Promise(setImmediate);
      inFlight -= 1;
      throw new ColonnadeError('conflict', 'another leads');
    };
    const allMinions = buildMinions(20 * LIMITS.compileMinions);
    const work = compileMinions(bus, allMinions, onBatch, new AbortController().signal);
    await assert.rejects(work, { code: 'conflict' });
    assert.equal(inFlight, 0);
    assert.ok(requestCount <= 8, `${requestCount} requests`);
  });

  test('asks to bypass the cache in every request when `fresh` is set', async () => {
    const requests: unknown[] = [];
    const bus = fakeBus((request) => {
      requests.push((request as { fresh?: boolean }).fresh);
      return { clock: 1, items: [result] };
    });
    const signal = new AbortController().signal;
    await compileMinions(bus, buildMinions(2), async () => {}, signal, true);
    await compileMinions(bus, buildMinions(1), async () => {}, signal);
    assert.deepEqual(requests, [true, true, undefined]);
  });

  test('sends no more requests once the runner is stopping', async () => {
    const stop = new AbortController();
    const bus = fakeBus(({ minions }) => {
      stop.abort();
      return { clock: 1, items: minions.slice(0, 1).map(() => result) };
    });
    assert.equal((await compileAll(bus, buildMinions(20), stop.signal)).flat().length, 1);
  });
});

test('reads touched minions page by page without duplicates, and makes a single query when all are touched', async () => {
  const requests: string[] = [];
  const bus = fakeBus((request) => {
    const { touched, after } = request as unknown as { touched: { kind: string }; after?: string };
    requests.push(`${touched.kind} ${after ?? ''}`);
    const page = buildMinions(4);
    return after === undefined ? { minions: page.slice(0, 2), next: 'n' } : { minions: page.slice(1) };
  });
  const singleMinion = { kind: 'minion', master: 'east', id: 'web-1' } as const;
  const web = { kind: 'collection', id: 'web' } as const;
  const findIds = async (...touched: Parameters<typeof findTouchedMinions>[1]) =>
    (await findTouchedMinions(bus, touched)).map(({ id }) => id);
  assert.deepEqual((await findIds(singleMinion, web)).sort(), ['web-0', 'web-1', 'web-2', 'web-3']);
  assert.deepEqual(requests.splice(0).sort(), ['collection ', 'collection n', 'minion ', 'minion n']);
  await findIds(singleMinion, { kind: 'all' }, web);
  assert.deepEqual(requests, ['all ', 'all n']);
});
