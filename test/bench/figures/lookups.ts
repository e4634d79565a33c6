import { execFile } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts';
import type { ApiClient, BridgeClient } from '@colonnade/embedded';
import { startOpenBao } from '@colonnade/test-support/openbao';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type BenchFigure, type BenchRow, withRatioGoal } from '../figure.ts';
import { computeSpread, type Spread } from '../measure.ts';
import { importRecords, requestPillar, startBenchStack } from '../support/bench-stack.ts';
import { startWorker, timeInterleaved } from '../support/compile-workers.ts';
import { createGpgKey } from '../support/gpg.ts';
import { setUpSaltMaster } from '../support/salt-master.ts';
import { configureVault, SALTEXT_VAULT } from '../support/vault.ts';

const run = promisify(execFile);
const STORED = Array.from({ length: 2000 }, (_, i) => `password_${i}`);
const USED = STORED.filter((_, i) => i % 100 === 0);
const FLEET = Array.from({ length: 1000 }, (_, i) => `host-${i}.example`);
const MINION = 'host-0.example';
/** A large master's `worker_threads`. */
const WORKERS = 32;
/** The number of compiles per round. */
const PASSES = 10;

const getValue = (name: string) => `the secret ${name}`;

export const lookupsFigure: BenchFigure = {
  name: 'lookups',
  about: 'a pillar tree that looks up 20 secrets, compared with gpg and OpenBao, and a fleet that refreshes',
  async measure({ repeats, report }) {
    // An empty value restores the default limit.
    await using bench = await startBenchStack('sqlite', 1, { KMS_OPENS_PER_SECOND: '' });
    const credentials = await bench.addMaster('m1');
    await fillEstate(bench.api);
    report(`refreshing ${FLEET.length} minions`);
    const fleetRows = await refreshFleet(bench.connectSealed(credentials), bench.stack.auditLog);

    report('setting up gpg and OpenBao');
    await using folder = await tempDir('lookups');
    const dir = folder.path;
    await using key = await createGpgKey(path.join(dir, 'gpg'));
    await using bao = await startOpenBao('raft');
    for (const name of STORED) await bao.call(`secret/data/${name}`, { data: { value: getValue(name) } });
    const options = { dir, minions: { [MINION]: { id: MINION } }, grains: [], config: {} };
    const master = await setUpSaltMaster(bench.stack, credentials, options);
    const pip = ['-m', 'pip', 'install', '--quiet', '--no-deps', '--target', path.join(dir, 'lib')];
    await run(master.python, [...pip, SALTEXT_VAULT]);
    const start = async (source: string, renderer: string, values: readonly string[], config = {}) => {
      const tree = await writeTree(path.join(dir, `${source}-tree`), renderer, values);
      return await startWorker(master, `${tree}.conf`, { pillar_roots: { base: [tree] }, ...config });
    };
    const print = (expression: (name: string) => string) =>
      USED.map((name) => `{{ ${expression(name)} | yaml_encode }}`);
    const literals = print((name) => `'${getValue(name)}'`);
    const lookups = print((name) => `salt['colonnade.secret']('${name}')`);
    const reads = print((name) => `salt['vault.read_secret']('secret/${name}', 'value')`);
    const blocks = await Promise.all(
      USED.map(async (name) => JSON.stringify(await key.encrypt(getValue(name)))),
    );
    using plain = await start('plain', 'jinja|yaml', literals);
    using ours = await start('ours', 'jinja|yaml', lookups);
    using gpg = await start('gpg', 'jinja|yaml|gpg', blocks, { gpg_keydir: path.join(dir, 'gpg') });
    using vault = await start('vault', 'jinja|yaml', reads, await configureVault(bao, dir));

    report('compiling');
    const pillars = new Map([[MINION, Object.fromEntries(USED.map((name) => [name, getValue(name)]))]]);
    const timings = await timeInterleaved({ plain, ours, gpg, vault }, pillars, { repeats, passes: PASSES });
    return [...toRows(timings), ...fleetRows];
  },
};

async function fillEstate(api: ApiClient): Promise<void> {
  const id = 'm1.secrets';
  await api.call('POST', '/collections', { id, name: id });
  const rule = { field: 'master', op: 'eq', value: 'm1' };
  await api.call('PUT', `/collections/${id}/rule`, rule, { 'if-match': '*' });
  const secrets = STORED.map((name) => ({
    kind: 'pillar',
    tgt_type: 'collection',
    collection_id: id,
    name: LOOKUP_PILLAR_PREFIX + name,
    outline: { '!secret': getValue(name) },
    hidden: true,
  }));
  const minions = FLEET.map((minion) => ({ kind: 'minion', master: 'm1', id: minion }));
  await importRecords(api, [...secrets, ...minions]);
}

async function writeTree(dir: string, renderer: string, values: readonly string[]): Promise<string> {
  await mkdir(dir);
  await writeFile(path.join(dir, 'top.sls'), "base: {'*': [secrets]}\n");
  const lines = USED.map((name, i) => `${name}: ${values[i]}\n`);
  await writeFile(path.join(dir, 'secrets.sls'), `#!${renderer}\n${lines.join('')}`);
  return dir;
}

/** Sends each minion's requests without Salt's work between them, so they come faster than from any master. */
async function refreshFleet(bridge: BridgeClient, auditLog: string): Promise<BenchRow[]> {
  const waiting = [...FLEET];
  const refusals: string[] = [];
  const runWorker = async () => {
    for (let minionId = waiting.pop(); minionId !== undefined; minionId = waiting.pop()) {
      for (const secret of USED) {
        const reply = await bridge.requestPillar({ minionId, pillarenv: 'auto', ttlMs: 2000, secret });
        if (!reply.ok) refusals.push(reply.error.code);
      }
      await requestPillar(bridge, minionId);
    }
  };
  const startedMs = performance.now();
  await Promise.all(Array.from({ length: WORKERS }, runWorker));
  const seconds = (performance.now() - startedMs) / 1000;
  const bytes = await measureAuditBytes(auditLog, FLEET.length * (USED.length + 1) - refusals.length);
  return [
    {
      what: `${FLEET.length} minions refresh, with ${USED.length} lookups each`,
      unit: 's',
      better: 'lower',
      ours: computeSpread([seconds]),
      goal: { text: 'none refused', met: refusals.length === 0 },
      reason: `${refusals.length} refused: ${[...new Set(refusals)].join(', ')}`,
    },
    {
      what: `audit log for one compile, with ${USED.length} lookups and a merge`,
      unit: 'bytes',
      better: 'lower',
      ours: computeSpread([bytes / FLEET.length]),
    },
  ];
}

/** Waits for the records of the master's requests, and returns their size. */
function measureAuditBytes(auditLog: string, requests: number): Promise<number> {
  const measure = async () => {
    const lines = (await readFile(auditLog, 'utf8')).split('\n').filter((line) => line.includes('master:m1'));
    const isComplete = lines.filter((line) => line.includes('"/bridge/')).length >= requests;
    return isComplete ? Buffer.byteLength(lines.join('\n')) : undefined;
  };
  return waitFor("the fleet's audit records", measure, { limitMs: 120_000, everyMs: 1000 });
}

function toRows(timings: Record<'plain' | 'ours' | 'gpg' | 'vault', Spread>): BenchRow[] {
  const saltMs = timings.plain.median;
  const subtractSalt = ({ min, median, max, runs }: Spread) => ({
    min: min - saltMs,
    median: median - saltMs,
    max: max - saltMs,
    runs,
  });
  const compare = (name: 'gpg' | 'vault', floorIs: string, atMost: number) =>
    withRatioGoal(
      {
        what: `${USED.length} lookups among ${STORED.length} secrets, beside ${name}`,
        unit: 'ms',
        better: 'lower',
        ours: subtractSalt(timings.ours),
        floor: subtractSalt(timings[name]),
        floorIs,
        note: `without the ${saltMs.toFixed(0)} ms that Salt needs for the same file with plain values`,
      },
      { atMost },
    );
  return [
    compare('gpg', `${USED.length} gpg blocks`, 0.25),
    compare('vault', `${USED.length} reads from OpenBao through saltext-vault, with a cached token`, 0.5),
  ];
}
