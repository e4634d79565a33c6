import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { findNatsServer } from '@colonnade/embedded/servers';
import { createBundledCli } from '@colonnade/test-support/cli/harness';
import { compilePillar } from '@colonnade/test-support/compile-pillar';
import { parse, stringify } from 'yaml';
import { writeManifest } from '../../packages/deploy/src/backup/manifest.ts';

export const checkout = path.join(import.meta.dirname, '..', '..');

export type Operator = Awaited<ReturnType<typeof createOperator>>;

/**
 * Simulates an operator who has an empty folder, a shell, nats-server and the `colonnade` CLI.
 * @param commandPrefix the words that run a command on the operator's machine, unless that is this one
 */
export async function createOperator(commandPrefix: readonly string[] = []) {
  const nats = path.dirname((await findNatsServer({ report: () => {} })).path);
  const cli = await createBundledCli({ PATH: `${process.env.PATH}:${nats}` });
  const resolvePath = (name: string) => path.join(cli.dir, name);
  const prelude = `colonnade() { "${process.execPath}" "${resolvePath('colonnade.cjs')}" "$@"; }; [ ! -e cli.env ] || . ./cli.env`;
  const attempt = (line: string) =>
    new Promise<{ code: unknown; stdout: string; stderr: string }>((resolve) => {
      const child = execFile(
        'env',
        [...commandPrefix, 'sh', '-ec', `${prelude}\n${line}`],
        { cwd: cli.dir, env: cli.env, maxBuffer: 2 ** 26 },
        (error, stdout, stderr) => resolve({ code: error ? error.code : 0, stdout, stderr }),
      );
      child.stdin?.end();
    });
  return {
    resolvePath,
    commandPrefix,
    attempt,
    terminal: cli.terminal,
    /** Runs a shell command that must succeed, and returns its standard output. */
    async run(line: string) {
      const { code, stdout, stderr } = await attempt(line);
      assert.equal(code, 0, `${line}\n${stdout}${stderr}`);
      return stdout;
    },
    /** Runs a shell command that must fail with the given message. */
    async assertRefused(line: string, message: RegExp) {
      const { code, stdout, stderr } = await attempt(line);
      assert.match(stdout + stderr, message);
      assert.notEqual(code, 0);
    },
    writeConfig: (config: object) => writeFile(resolvePath('colonnade.yaml'), stringify(config)),
    [Symbol.asyncDispose]: () => cli[Symbol.asyncDispose](),
  };
}

/** Recomputes the checksums of a modified backup, as if it had been written that way. */
export async function recomputeBackupChecksums({ resolvePath }: Operator, backup: string): Promise<void> {
  const file = resolvePath(`${backup}/backup.json`);
  const { files: _, ...metadata } = JSON.parse(await readFile(file, 'utf8'));
  await rm(file);
  await writeManifest(resolvePath(backup), metadata);
}

/** Compiles a minion's pillar in a real Salt, using the files from `colonnade deploy master`. */
export async function compileInSalt(
  operator: Operator,
  master: string,
  minion: string,
): Promise<Record<string, unknown>> {
  return await compilePillar(operator.resolvePath(master), await readMasterConfig(operator, master), minion);
}

/** Builds Salt's configuration from the files that `colonnade deploy master` wrote. */
export async function readMasterConfig({ resolvePath }: Operator, master: string): Promise<object> {
  const files = resolvePath(`secrets/masters/${master}`);
  // The upgrade tests also read the folders of the last release, which wrote a whole configuration.
  const text = await readFile(path.join(files, 'options.yaml'), 'utf8').catch(() =>
    readFile(path.join(files, 'colonnade.conf'), 'utf8'),
  );
  const { colonnade, ext_pillar = [{ colonnade }] } = parse(text.replaceAll('/etc/salt/colonnade', files));
  const config = { ext_pillar, engines: [{ colonnade: {} }] };
  return { ...config, id: master, module_dirs: [path.join(checkout, 'infra/salt/colonnade_salt')] };
}
