// An installation from `colonnade start`, used with the CLI of the same version.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { connectInspector } from '@colonnade/bus';
import { findFreePort } from '@colonnade/test-support/free-port';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { startAsUser } from '../newcomer/start-as-user.ts';

export const LONG_WAIT = { limitMs: 120_000, everyMs: 250 };
/** One hook runs at a time, so that minions are always listed in the same order. */
const SETTINGS = { HOOKS_CONCURRENCY: '1', GENERATION_DEBOUNCE_MS: '100', REQUEST_BUDGET_MS: '30000' };
const SILENT_LOGGER = { info() {}, warn() {}, error() {} };

type ShellResult = { exit: number; stdout: string; stderr: string };

export type Installation = {
  dir: string;
  hooksDir: string;
  redisPort: number;
  /** Runs bash lines in `dir`, with their output piped. */
  run(lines: string): Promise<ShellResult>;
  /** Sends a GET request as the admin, to pillar-api by default. */
  get(route: string, service?: string): Promise<Response>;
  /** Waits until every event has been published and handled, and no generation is due. */
  settle(): Promise<void>;
};

/** @param settings the environment variables for both the services and the CLI */
export async function startInstallation(
  program: string,
  settings: NodeJS.ProcessEnv,
  resources: AsyncDisposableStack,
): Promise<Installation> {
  const dir = resources.use(await tempDir('compare')).path;
  const dataDir = path.join(dir, '.colonnade/data');
  const hooksDir = path.join(dataDir, 'hooks.d');
  const { output, redisPort } = resources.use(
    await startAsUser(program, dir, ['--empty', '--exchange', String(await findFreePort())], {
      ...SETTINGS,
      // These defaults have been raised since 0.5.0, so give every version the same values.
      EVENTS_PER_MINUTE: '600',
      EVENTS_MAX_MIB: '256',
      ...settings,
    }),
  );
  const findServiceUrl = (name: string) =>
    new RegExp(`\\] ${name} on (\\S+)`, 'u').exec(output)?.[1] ?? assert.fail(output);
  const readSecret = async (name: string) =>
    (await readFile(path.join(dataDir, 'secrets', name), 'utf8')).trim();
  const headers = { authorization: `Bearer ${await readSecret('admin-token')}`, connection: 'close' };
  const get = (route: string, service = 'pillar-api') => fetch(findServiceUrl(service) + route, { headers });
  const inspector = resources.use(
    await connectInspector({
      servers: findServiceUrl('nats-server'),
      nkeySeed: await readSecret('nats-operator.nk'),
      name: 'comparison',
      logger: SILENT_LOGGER,
      timeoutMs: LONG_WAIT.limitMs,
    }),
  );
  // The stages are checked in the order in which work passes through them, so that none slips by.
  const isIdle = async () => {
    using store = new DatabaseSync(path.join(dataDir, 'estate/estate.sqlite'), { readOnly: true });
    assert.equal(store.prepare('SELECT tick FROM outbox').get(), undefined);
    for (const { name, pending, unacknowledged } of await inspector.listConsumers())
      assert.equal(pending + unacknowledged, 0, `${name} is busy`);
    const generations = await (await get('/generations/current')).json();
    assert.partialDeepStrictEqual(generations, { is_due: false, running: null });
    return true;
  };
  const cli = `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`;
  await writeFile(path.join(dir, 'colonnade'), cli, { mode: 0o755 });
  const env = {
    ...settings,
    PATH: `${dir}:${process.env.PATH}`,
    HOME: dir,
    LANG: 'C.UTF-8',
    HOOKS: hooksDir,
  };
  return {
    dir,
    hooksDir,
    redisPort,
    get,
    run: (lines) => runShell(lines, dir, env),
    settle: async () => void (await waitFor('background work to end', isIdle, LONG_WAIT)),
  };
}

function runShell(lines: string, cwd: string, env: NodeJS.ProcessEnv): Promise<ShellResult> {
  const prelude = '. .colonnade/data/cli.env; exec </dev/null';
  const args = ['--norc', '-eo', 'pipefail', '-c', `${prelude}\n${lines}`];
  return new Promise((resolve) => {
    execFile('bash', args, { cwd, env, timeout: 300_000 }, (error, stdout, stderr) =>
      resolve({ exit: error ? Number(error.code ?? -1) : 0, stdout, stderr }),
    );
  });
}
