import { execFile } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { type AuditEvent, listSentSecrets } from '@colonnade/contracts';
import type { BridgeClient } from '@colonnade/embedded';
import { startOpenBao } from '@colonnade/test-support/openbao';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type BenchFigure, type BenchRow, withRatioGoal } from '../figure.ts';
import { computeSpread, repeatConcurrently, type Spread } from '../measure.ts';
import { requestPillar, startBenchStack } from '../support/bench-stack.ts';
import { startWorker, timeInterleaved } from '../support/compile-workers.ts';
import { createGpgKey } from '../support/gpg.ts';
import { buildGrains } from '../support/grains.ts';
import { fillLookupEstate, getSecretValue, LOOKUP_MASTER, requestSecrets } from '../support/lookup-estate.ts';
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
const MAX_AUDIT_BYTES = 3000;

export const lookupsFigure: BenchFigure = {
  name: 'lookups',
  about: 'a pillar tree that looks up 20 secrets, compared with gpg and OpenBao, and a fleet that refreshes',
  async measure({ repeats, report }) {
    // An empty value restores the default limit.
    await using bench = await startBenchStack('sqlite', 1, { KMS_OPENS_PER_SECOND: '' });
    const credentials = await bench.addMaster(LOOKUP_MASTER);
    await fillLookupEstate(bench.api, STORED, FLEET);
    report(`refreshing ${FLEET.length} minions`);
    const bridge = bench.connectSealed(credentials);
    const fleetRows = [
      await refreshFleet(
        bridge,
        USED.map((name) => [name]),
        'for the first time',
      ),
      await refreshFleet(bridge, [USED], 'again'),
    ];

    report('setting up gpg and OpenBao');
    await using folder = await tempDir('lookups');
    const dir = folder.path;
    await using key = await createGpgKey(path.join(dir, 'gpg'));
    await using bao = await startOpenBao('raft');
    for (const name of STORED)
      await bao.call(`secret/data/${name}`, { data: { value: getSecretValue(name) } });
    const options = { dir, minions: { [MINION]: buildGrains(MINION) }, grains: [], config: {} };
    const master = await setUpSaltMaster(bench.stack, credentials, options);
    const pip = ['-m', 'pip', 'install', '--quiet', '--no-deps', '--target', path.join(dir, 'lib')];
    await run(master.python, [...pip, SALTEXT_VAULT]);
    const start = async (source: string, renderer: string, values: readonly string[], config = {}) => {
      const tree = await writeTree(path.join(dir, `${source}-tree`), renderer, values);
      return await startWorker(master, `${tree}.conf`, { pillar_roots: { base: [tree] }, ...config });
    };
    const print = (expression: (name: string) => string) =>
      USED.map((name) => `{{ ${expression(name)} | yaml_encode }}`);
    const literals = print((name) => `'${getSecretValue(name)}'`);
    const lookups = print((name) => `salt['colonnade.secret']('${name}')`);
    const reads = print((name) => `salt['vault.read_secret']('secret/${name}', 'value')`);
    const blocks = await Promise.all(
      USED.map(async (name) => JSON.stringify(await key.encrypt(getSecretValue(name)))),
    );
    using plain = await start('plain', 'jinja|yaml', literals);
    using ours = await start('ours', 'jinja|yaml', lookups);
    using gpg = await start('gpg', 'jinja|yaml|gpg', blocks, { gpg_keydir: path.join(dir, 'gpg') });
    using vault = await start('vault', 'jinja|yaml', reads, await configureVault(bao, dir));

    report('compiling');
    const pillars = new Map([[MINION, Object.fromEntries(USED.map((name) => [name, getSecretValue(name)]))]]);
    const timings = await timeInterleaved({ plain, ours, gpg, vault }, pillars, { repeats, passes: PASSES });
    const auditRow = await measureAuditBytes(bench.stack.auditLog, () => ours.compile(MINION));
    return [...toRows(timings), auditRow, ...fleetRows];
  },
};

async function writeTree(dir: string, renderer: string, values: readonly string[]): Promise<string> {
  await mkdir(dir);
  await writeFile(path.join(dir, 'top.sls'), "base: {'*': [secrets]}\n");
  const lines = USED.map((name, i) => `${name}: ${values[i]}\n`);
  await writeFile(path.join(dir, 'secrets.sls'), `#!${renderer}\n${lines.join('')}`);
  return dir;
}

/**
 * Sends each minion's requests without Salt's work between them, so they come faster than from any master.
 * @param requests the secrets that each of a minion's requests asks for
 */
async function refreshFleet(
  bridge: BridgeClient,
  requests: readonly (readonly string[])[],
  when: string,
): Promise<BenchRow> {
  const refusals: string[] = [];
  const startedMs = performance.now();
  await repeatConcurrently({ count: FLEET.length, concurrency: WORKERS }, async (index) => {
    const minionId = FLEET[index] as string;
    for (const names of requests) {
      const reply = await requestSecrets(bridge, minionId, names, 2000);
      if (!reply.ok) refusals.push(reply.error.code);
    }
    await requestPillar(bridge, minionId);
  });
  return {
    what: `${FLEET.length} minions refresh ${when}, with ${USED.length} lookups each`,
    unit: 's',
    better: 'lower',
    ours: computeSpread([(performance.now() - startedMs) / 1000]),
    goal: { text: 'none refused', met: refusals.length === 0 },
    reason: `${refusals.length} refused: ${[...new Set(refusals)].join(', ')}`,
  };
}

/** Counts every record that Salt's compiles cause, including those of crypto-kms and of any inventory. */
async function measureAuditBytes(auditLog: string, compile: () => Promise<unknown>): Promise<BenchRow> {
  const since = new Date().toISOString();
  for (let pass = 0; pass < PASSES; pass++) await compile();
  const measure = async () => {
    const totals = { bytes: 0, secrets: 0, requests: 0, decryptions: 0 };
    for await (const line of createInterface(createReadStream(auditLog))) {
      const event = JSON.parse(line) as AuditEvent;
      if (Date.parse(event.requestReceivedTimestamp ?? '') < Date.parse(since)) continue;
      totals.bytes += Buffer.byteLength(line) + 1;
      totals.secrets += listSentSecrets(event).length;
      if (event.objectRef?.subresource === 'secret') totals.requests += 1;
      if (event.verb === 'open') totals.decryptions += 1;
    }
    const isComplete = totals.secrets >= PASSES * USED.length && totals.decryptions >= totals.requests;
    return isComplete ? totals : undefined;
  };
  const { bytes, requests } = await waitFor('the audit records', measure, {
    limitMs: 120_000,
    everyMs: 1000,
  });
  return {
    what: `audit log for one compile's ${USED.length} lookups`,
    unit: 'bytes',
    better: 'lower',
    ours: computeSpread([bytes / PASSES]),
    goal: { text: `≤ ${MAX_AUDIT_BYTES}`, met: bytes / PASSES <= MAX_AUDIT_BYTES },
    note: `${requests} requests for ${PASSES} compiles`,
  };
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
    compare('vault', `${USED.length} reads from OpenBao through saltext-vault, with a cached token`, 0.2),
  ];
}
