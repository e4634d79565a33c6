import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  BULK_MEDIA_TYPES,
  LIMITS,
  MERGE_OPTIONS_PILLAR,
  minionTarget,
  type Plan,
} from '@colonnade/contracts';
import { type ApiClient, createApiClient } from '@colonnade/embedded';
import type { Mutation } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain, toPlain } from '@colonnade/value';
import { type BenchFigure, type BenchRow, withRatioGoal } from '../figure.ts';
import { interleaveCalls, interleaveTrials, toMs } from '../measure.ts';
import { type BenchStack, NO_RATE_LIMIT, startBenchStack } from '../support/bench-stack.ts';
import { getFillerMinionId, openBenchStore } from '../support/fill-store.ts';

const SMALL = 10_000;
const LARGE = 100_000;
const HOSTS = Array.from({ length: 100 }, (_, i) => `web-${i}.example`);
const GOAL_GROWTH = 1.5;
const ACCESS_GOAL_MS = 5000;
const OPERATIONS = {
  list: 'lists its hosts',
  explain: 'explains a host',
  plan: 'plans a change to its hosts',
};
const SIGN_IN = {
  url: 'https://pillars.example',
  teams: {
    web: { collections: ['web'], minions: ['m/web-*'] },
    db: { collections: ['db'], minions: ['m/filled-*'] },
  },
};

/** A team's work should take as long as its own hosts need, however many other minions there are. */
export const teamsFigure: BenchFigure = {
  name: 'teams',
  about: 'the work of a team with 100 hosts among 10,000 and 100,000 minions, and pillar access',
  async measure({ repeats, trialMs, report }) {
    await using folder = await tempDir('teams');
    const env = { ...NO_RATE_LIMIT, SIGN_IN_FILE: path.join(folder.path, 'sign-in.json') };
    await writeFile(env.SIGN_IN_FILE, JSON.stringify(SIGN_IN), { mode: 0o600 });
    await using smallBench = await startBenchStack('sqlite', 1, env);
    await using largeBench = await startBenchStack('sqlite', 1, env);
    const small = await prepareTrials(smallBench, SMALL);
    const large = await prepareTrials(largeBench, LARGE);
    const row = { unit: 'ms', better: 'lower' } satisfies Partial<BenchRow>;
    const among = `among ${LARGE.toLocaleString('en')} minions`;
    const rows: BenchRow[] = [];
    for (const name of Object.keys(OPERATIONS) as (keyof typeof OPERATIONS)[]) {
      report(name);
      const rates = await interleaveCalls(repeats, trialMs, { ours: large[name], floor: small[name] });
      const times = {
        ours: toMs(rates.ours),
        floor: toMs(rates.floor),
        floorIs: `among ${SMALL.toLocaleString('en')}`,
      };
      rows.push(
        withRatioGoal(
          { ...row, ...times, what: `a team ${OPERATIONS[name]}, ${among}` },
          { atMost: GOAL_GROWTH },
        ),
      );
    }
    report('access');
    const { ms } = (await interleaveTrials(repeats, { ours: large.access })).ours;
    const goal = { text: `≤ ${ACCESS_GOAL_MS} ms`, met: ms.median <= ACCESS_GOAL_MS };
    return [...rows, { ...row, what: `pillar access, ${among}`, ours: ms, goal }];
  },
};

async function send<T>(api: ApiClient, method: string, route: string, body?: object): Promise<T> {
  return toPlain((await api.call(method, route, body && fromPlain(body))).value ?? null) as T;
}

/** Fills an estate, and returns a function for each operation. They throw if an answer is wrong. */
async function prepareTrials(bench: BenchStack, minions: number) {
  const { api, stack } = bench;
  // Generations run in the background, and have a figure of their own.
  await stack.hooks.kill('SIGTERM');
  await bench.addMaster('m');
  for (const id of ['web', 'db', 'backup']) await send(api, 'POST', '/collections', { id, name: id });
  await api.call(
    'PUT',
    '/collections/backup/rule',
    { field: 'roles', op: 'eq', value: 'backup' },
    { 'if-match': '*' },
  );
  const create = (pillar: object) => send<{ pid: string }>(api, 'POST', '/pillars', pillar);
  await create({ tgt_type: 'root', name: MERGE_OPTIONS_PILLAR, value: { ntp: 'deep' } });
  await create({ tgt_type: 'collection', collection_id: 'web', name: 'ntp', value: { pool: 'a' } });
  const secret = await create({
    tgt_type: 'collection',
    collection_id: 'backup',
    name: 'key',
    value: 'x',
    is_secret: true,
  });
  await addMinions(bench, HOSTS, 'web');
  await addMinions(
    bench,
    Array.from({ length: minions - HOSTS.length }, (_, i) => getFillerMinionId(i)),
    'db',
  );
  await send(api, 'PUT', '/review', { enabled: true });
  const { clock } = await send<{ clock: number }>(api, 'POST', '/repositories', { id: 'web', team: 'web' });
  const credential = { sub: 'token/web', team_roles: [{ role: 'editor', team: 'web' }] };
  const member = createApiClient(
    stack.api.url,
    (await send<{ token: string }>(api, 'POST', '/tokens', credential)).token,
  );
  const files = buildFiles(Number(clock));
  return {
    async list() {
      const { items } = await send<{ items: unknown[] }>(member, 'GET', `/minions?limit=${LIMITS.pageRows}`);
      if (items.length !== HOSTS.length) throw new Error(`the list has ${items.length} minions`);
    },
    explain: () => send(member, 'GET', `/explain?master=m&minion_id=${HOSTS[0]}`),
    async plan() {
      const request = { body: new Blob(files).stream(), headers: { 'content-type': BULK_MEDIA_TYPES.json } };
      const { effects, problems } = (await (
        await member.stream('POST', '/estate-files/plan', request)
      ).json()) as Plan;
      if (effects?.affected !== HOSTS.length || problems.length > 0)
        throw new Error(`the plan affects ${effects?.affected} minions: ${JSON.stringify(problems)}`);
    },
    async access() {
      const startMs = performance.now();
      await send(api, 'GET', `/pillars/${secret.pid}/access`);
      return { ms: performance.now() - startMs };
    },
  };
}

/** Returns the lines of the team's repository, with one value changed. */
function buildFiles(seen: number): string[] {
  const ntp = { kind: 'pillar', name: 'ntp', hidden: false };
  const records = [
    { kind: 'collection', id: 'web', name: 'web' },
    { ...ntp, scope: { kind: 'collection', id: 'web' }, form: { pool: 'b' } },
    ...HOSTS.flatMap((id) => [
      { kind: 'minion', master: 'm', id, collections: ['web'] },
      { ...ntp, scope: { kind: 'minion', master: 'm', id }, form: { source: id } },
    ]),
  ];
  const head = { kind: 'head', records: records.length, repository: 'web', seen };
  return [head, ...records].map((record) => `${JSON.stringify(record)}\n`);
}

async function addMinions(
  { storeLocation }: BenchStack,
  ids: readonly string[],
  collection: string,
): Promise<void> {
  await using store = await openBenchStore(storeLocation);
  for (let offset = 0; offset < ids.length; offset += LIMITS.pageRows) {
    const mutations = ids.slice(offset, offset + LIMITS.pageRows).flatMap((id): Mutation[] => {
      const record = { master: 'm', id, collections: [collection], registeredBy: 'bench' };
      const pillar = { name: 'ntp', value: fromPlain({ source: id }), isSecret: false };
      return [
        { kind: 'minion.put', expect: 'absent', record },
        { kind: 'pillar.create', record: { pid: randomUUID(), ...minionTarget(id, 'm'), ...pillar } },
      ];
    });
    await store.write({ mutations, events: [], by: 'bench', atMs: Date.now() });
  }
}
