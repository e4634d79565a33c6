import { randomUUID } from 'node:crypto';
import { once, setMaxListeners } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { createExchangeTestClient, type EnrolledHost } from '@colonnade/test-support/exchange-client';
import { startOpenBao } from '@colonnade/test-support/openbao';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { type BenchFigure, type BenchOptions, type BenchRow, tryMeasure, withRatioGoal } from '../figure.ts';
import { computeSpread, interleaveTrials, repeatConcurrently, runLoad } from '../measure.ts';
import { type BenchStack, NO_RATE_LIMIT, startBenchStack } from '../support/bench-stack.ts';
import { readProcessCpuUs } from '../support/cpu-time.ts';

const NAMES = Array.from({ length: 20 }, (_, index) => `password_${index}`);
const WAITING = 1000;
/** The services that get the rotated secret. */
const READERS = 10;
const WAIT_S = 30;
const WARM_UP_MS = 5000;

export const servicePillarsFigure: BenchFigure = {
  name: 'service-pillars',
  about:
    'a service reading 20 secrets, compared with OpenBao; a rotation and the idle cost while 1,000 services wait',
  async measure(options) {
    await using bench = await startBenchStack('sqlite', 1, NO_RATE_LIMIT);
    await createEstateWriter(bench.api).collection('apps');
    for (const name of NAMES) await createSecret(bench, 'apps', name);
    return [
      ...(await tryMeasure('reads', options, () => measureReads(bench, options))),
      ...(await tryMeasure('waiting', options, () => measureWaiting(bench, options))),
    ];
  },
};

async function measureReads(bench: BenchStack, { repeats, trialMs }: BenchOptions): Promise<BenchRow[]> {
  await using bao = await startOpenBao('raft');
  for (const name of NAMES) await bao.call(`secret/data/${name}`, { data: { value: randomUUID() } });
  const host = await createService(bench, 'shop', ['apps']);
  const readOurs = async () => {
    const { text } = await get(`${host.url}/identity/pillars`, { authorization: `Bearer ${host.token}` });
    if (JSON.parse(text).items.length !== NAMES.length) throw new Error('some secrets are missing');
  };
  const readTheirs = async () => {
    for (const name of NAMES)
      JSON.parse((await get(`${bao.url}/v1/secret/data/${name}`, { 'x-vault-token': bao.token })).text);
  };
  await runLoad({ concurrency: 8, ms: WARM_UP_MS }, readOurs);
  const load = { concurrency: 1, ms: trialMs };
  const { ours, theirs } = await interleaveTrials(repeats, {
    ours: () => runLoad(load, readOurs),
    theirs: () => runLoad(load, readTheirs),
  });
  const row = {
    what: `a service reads ${NAMES.length} secrets`,
    unit: 'ms',
    better: 'lower',
    ours: ours.p50Ms,
    floor: theirs.p50Ms,
    floorIs: `${NAMES.length} reads in a row from OpenBao's KV version 2, with Raft and a file audit`,
  } as const;
  return [withRatioGoal(row, { atMost: 0.5 })];
}

async function measureWaiting(bench: BenchStack, { repeats, report }: BenchOptions): Promise<BenchRow[]> {
  await createEstateWriter(bench.api).collection('billing');
  const { pid } = await createSecret(bench, 'billing', 'rotated');
  report(`registering ${WAITING} services`);
  const hosts: EnrolledHost[] = [];
  await repeatConcurrently({ count: WAITING, concurrency: 4 }, async (index) => {
    hosts.push(await createService(bench, `app-${index}`, index < READERS ? ['apps', 'billing'] : ['apps']));
  });
  const stopping = new AbortController();
  setMaxListeners(WAITING, stopping.signal);
  let onAnswer = (_text: string) => {};
  // Services start at different times, so their waits are spread out.
  const waiting = Promise.all(
    hosts.map(async (host, index) => {
      await sleep((index * WAIT_S * 1000) / WAITING);
      await followPillars(bench, host, stopping.signal, (text) => onAnswer(text));
    }),
  );
  const rotate = async () => {
    const secret = randomUUID();
    const { promise, resolve } = Promise.withResolvers<void>();
    let arrivals = 0;
    onAnswer = (text) => {
      if (text.includes(secret) && ++arrivals === READERS) resolve();
    };
    const startMs = performance.now();
    await bench.api.call(
      'PUT',
      `/pillars/${pid}/outline`,
      { outline: { '!secret': secret } },
      { 'if-match': '*' },
    );
    await Promise.race([promise, waiting]);
    return performance.now() - startMs;
  };
  try {
    report('waiting');
    await Promise.race([sleep((WAIT_S + 5) * 1000), waiting]);
    const idle = computeSpread([await measureCores(bench, WAIT_S * 1000)]);
    const times: number[] = [];
    for (let round = 0; round <= repeats; round++) {
      times.push(await rotate());
      await sleep(1000);
    }
    const rotation = computeSpread(times.slice(1));
    return [
      {
        what: `a rotation reaches its ${READERS} readers, with ${WAITING} services waiting`,
        unit: 'ms',
        better: 'lower',
        ours: rotation,
        goal: { text: '≤ 1000 ms', met: rotation.median <= 1000 },
      },
      {
        what: `CPU time of all processes, with ${WAITING} services waiting`,
        unit: 'cores',
        better: 'lower',
        ours: idle,
        goal: { text: '< 0.1 cores', met: idle.median < 0.1 },
      },
    ];
  } finally {
    stopping.abort();
    await waiting;
  }
}

/** Waits for one change after another, until the signal aborts. */
async function followPillars(
  { stack }: BenchStack,
  { url, key }: EnrolledHost,
  signal: AbortSignal,
  onAnswer: (text: string) => void,
): Promise<void> {
  // The token from the enrollment may expire before the figure ends.
  const { token } = await createExchangeTestClient(stack).withToken(key)('POST /identity/token');
  const agent = new Agent({ keepAlive: true });
  const headers: Record<string, string> = { authorization: `Bearer ${token}` };
  signal.addEventListener('abort', () => agent.destroy());
  try {
    while (!signal.aborted) {
      const { text, etag = '' } = await get(`${url}/identity/pillars?wait_s=${WAIT_S}`, headers, agent);
      headers['if-none-match'] = etag;
      onAnswer(text);
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

async function measureCores({ stack }: BenchStack, ms: number): Promise<number> {
  const processes = [
    stack.api,
    stack.hooks,
    stack.kms,
    stack.sink,
    stack.nats,
    stack.redis,
    ...stack.mergers,
  ];
  const readCpuUs = () => processes.reduce((sum, { pid }) => sum + readProcessCpuUs(pid), 0);
  const beforeUs = readCpuUs();
  await sleep(ms);
  return (readCpuUs() - beforeUs) / 1000 / ms;
}

function createSecret({ api }: BenchStack, collection_id: string, name: string) {
  return createEstateWriter(api).pillar({ tgt_type: 'collection', collection_id }, name, randomUUID(), true);
}

async function createService(
  { stack, api }: BenchStack,
  id: string,
  collections: string[],
): Promise<EnrolledHost> {
  const host = await createExchangeTestClient(stack).register(id, {});
  await api.call('PUT', `/services/${id}`, { collections }, { 'if-match': '*' });
  return host;
}

/** Uses `node:http`, because `fetch` would take much of the CPU time that the client shares with the services. */
async function get(url: string, headers: Record<string, string>, agent?: Agent) {
  const [response] = (await once(request(url, { headers, agent }).end(), 'response')) as [IncomingMessage];
  const text = (await response.setEncoding('utf8').toArray()).join('');
  if (Number(response.statusCode) >= 400) throw new Error(`${url}: ${response.statusCode} ${text}`);
  return { text, etag: response.headers.etag };
}
