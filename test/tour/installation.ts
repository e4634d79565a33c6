import { appendFile, cp, mkdir, readFile, rename, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { parseEnv } from 'node:util';
import { shellQuote } from '@colonnade/contracts/shell-quote';
import { createApiClient, SETTING_NAMES } from '@colonnade/embedded';
import { findFreePort } from '@colonnade/embedded/servers';
import { writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { toPlain } from '@colonnade/value';
import { ensureBundle } from '../../scripts/bootstrap/bundle.mjs';
import { startCluster, type TourCluster } from './cluster.ts';
import type { Narrator } from './narrator.ts';
import { MissingProgram } from './run-steps.ts';
import { type BackgroundCommand, createShell, extractMatch, type TourShell } from './shell.ts';

export type TourInstallation = AsyncDisposable & {
  dir: string;
  narrator: Narrator;
  shell: TourShell;
  /** Reads a list from the API without printing anything, in order to wait for background work. */
  list<Item>(route: string): Promise<Item[]>;
  cluster: TourCluster | MissingProgram;
  /** The process of `colonnade start`. */
  colonnade: BackgroundCommand;
  consoleLink: string;
  /** Sourcing this file prepares a terminal for the tour's commands. */
  envFile: string;
};

const ROOT = path.join(import.meta.dirname, '../..');
const SETTINGS = new Set<string>(Object.values(SETTING_NAMES).flat());

/** Fills the empty folder `dir` with the example programs, and runs `colonnade start` in it. */
export async function startTourInstallation(
  dir: string,
  narrator: Narrator,
  signal: AbortSignal,
): Promise<TourInstallation> {
  await using startup = new AsyncDisposableStack();
  narrator.heading('Setting up');
  narrator.say(`The tour runs in ${dir}, with a copy of the programs in docs/examples/tour.`);
  await cp(path.join(ROOT, 'docs/examples/tour'), dir, { recursive: true });
  // verify-token.mjs imports jose from here.
  await symlink(path.join(ROOT, 'test/node_modules'), path.join(dir, 'node_modules'));
  const { node, program } = await ensureBundle();
  const bin = path.join(dir, 'bin');
  await mkdir(bin);
  await writeCommand(bin, 'node', [node]);
  await writeCommand(bin, 'colonnade', [node, program]);
  await writeCommand(bin, 'ask-pillar', [node, path.join(import.meta.dirname, 'ask-pillar.ts')]);

  const cluster = await startCluster(dir, narrator);
  const hasCluster = !(cluster instanceof MissingProgram);
  if (hasCluster) await symlink(startup.use(cluster).kubectl, path.join(bin, 'kubectl'));

  // Commands inherit almost nothing, so that a profile or kubeconfig of the user can't send them to a real server.
  const env: NodeJS.ProcessEnv = {
    PATH: `${bin}${path.delimiter}${process.env.PATH}`,
    HOME: dir,
    NODE_OPTIONS: `--import=${import.meta.resolve('./like-terminal.mjs')}`,
  };
  const shell = await createShell({ dir, env, narrator, signal });
  narrator.say(
    'Now it starts a receiver for audit records and Colonnade itself, with sample data. The first three settings only shorten waiting times.',
  );
  const port = await findFreePort();
  await rename(
    await writeKubeconfig(dir, { server: `http://127.0.0.1:${port}` }),
    path.join(dir, 'webhook.kubeconfig'),
  );
  startup.use(await shell.startInBackground(`node audit-receiver.mjs ${port} > webhook.log`, 'listening'));
  // The installers need the user's environment, but the services must not pick up settings from it.
  const inherited = Object.entries(process.env).filter(([name]) => !SETTINGS.has(name));
  const colonnade = startup.use(
    await shell.startInBackground(buildStartCommand(hasCluster), 'Ctrl-C stops everything', {
      ...Object.fromEntries(inherited),
      PATH: env.PATH,
    }),
  );
  const output = await colonnade.readOutput();
  narrator.output(extractMatch(output, /^(Running: .*)$/mu));

  const envFile = path.join(dir, 'tour.env');
  await cp(path.join(dir, 'data/cli.env'), envFile);
  const kubeconfig = hasCluster ? `export KUBECONFIG=${shellQuote(cluster.kubeconfig)}\n` : '';
  await appendFile(envFile, kubeconfig);
  Object.assign(env, parseEnv(await readFile(envFile, 'utf8')));
  await appendFile(envFile, `export PATH=${shellQuote(bin)}:"$PATH"\ncd ${shellQuote(dir)}\n`);
  narrator.command('. ./tour.env');

  const token = await readFile(String(env.COLONNADE_TOKEN_FILE), 'utf8');
  const api = createApiClient(String(env.COLONNADE_URL), token.trim());
  const consoleLink = extractMatch(output, /(http:\S+\/console\/#\S+)/u).replace(/#[^?]*/u, '#/system');
  const resources = startup.move();
  return {
    dir,
    narrator,
    shell,
    list: async <Item>(route: string) =>
      (toPlain((await api.call('GET', route)).value ?? null) as { items: Item[] }).items,
    cluster,
    colonnade,
    consoleLink,
    envFile,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

function buildStartCommand(hasCluster: boolean): string {
  return [
    'AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS=200 DELIVERY_ATTEMPTS_S=5 KMS_KEY_PREPUBLISH_S=2',
    'KMS_IDENTITY_AUDIENCES=warehouse',
    `colonnade start --data data --audit-webhook webhook.kubeconfig${hasCluster ? ' --kubeconfig cluster.kubeconfig' : ''}`,
  ].join(' \\\n    ');
}

async function writeCommand(bin: string, name: string, argv: readonly string[]): Promise<void> {
  await writeFile(path.join(bin, name), `#!/bin/sh\nexec ${argv.map(shellQuote).join(' ')} "$@"\n`, {
    mode: 0o755,
  });
}
