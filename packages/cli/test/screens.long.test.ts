// Runs each command for a person and for scripts, with the same responses from one real installation.
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { stripVTControlCharacters } from 'node:util';
import { loadSample } from '@colonnade/embedded';
import { getStackEnv, writePrivateFile } from '@colonnade/test-support/cli/harness';
import { runAsOnTerminal, runInProcess } from '@colonnade/test-support/cli/in-process';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { installRelease, LAST_RELEASE } from '@colonnade/test-support/releases';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import type { CommandContext } from '@colonnade/test-support/terminal';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type ReplayProxy, startReplayProxy } from './replay-proxy.ts';
import { SCREENS } from './screens.ts';

const FILES = {
  'schema.json': '{"type":"object","properties":{"version":{"type":"string"},"pin":{"type":"string"}}}',
  'values.yaml': 'version: v1',
  'secrets.yaml': 'pin: hunter2',
  'rule.yaml': '{field: os.name, op: eq, value: Debian}',
  'facts.yaml': 'os: {name: Debian}',
};
/** The last release's server never sent these, and its CLI prints any field that it gets. */
const NEW_FIELDS: readonly string[] = [];
/** Storage details, URNs, truncated times and leaks. */
const UNWANTED = /^(?:clock|etag|\w+_(?:ids?|at)) |urn:colonnade|\d{4}-\d\d[\dT:.-]*…|undefined|hunter2/mu;

describe('a terminal gets prose, and a pipe gets the same bytes as from the last release', () => {
  const resources = new AsyncDisposableStack();
  const captured: Record<string, string> = {};
  let replay: ReplayProxy;
  let options: CommandContext;
  let runReleased: typeof runInProcess;

  before(async () => {
    const released = path.join(await installRelease(LAST_RELEASE), 'test/support/cli/in-process.ts');
    runReleased = (await import(pathToFileURL(released).href)).runInProcess;
    const world = resources.use(
      await startTestStack({ env: { GENERATION_DEBOUNCE_MS: '50' }, exchangePort: 0 }),
    );
    await loadSample(world.api, world.stack.redis, `${world.stack.dir}/secrets/masters`);
    await waitFor('the first generations', () => areGenerationsIdle(world.api), { limitMs: 60_000 });
    replay = resources.use(await startReplayProxy(world.stack.api.url));
    const cwd = resources.use(await tempDir('screens')).path;
    for (const [name, text] of Object.entries(FILES)) await writePrivateFile(cwd, name, text);
    options = { cwd, env: { ...getStackEnv(world), HOME: cwd, COLONNADE_URL: replay.url } };
  });
  after(() => resources.disposeAsync());

  /** Removes the credentials of the previous run, because `--save` never overwrites them. */
  async function prepare(args: readonly string[]): Promise<CommandContext> {
    if (args.includes('--save')) await rm(path.join(options.cwd, 'new'), { recursive: true, force: true });
    return options;
  }

  async function readScreen(args: readonly string[], columns: number): Promise<string> {
    const { code, output } = await runAsOnTerminal(args, { ...(await prepare(args)), columns });
    assert.equal(code, 0, output);
    return stripVTControlCharacters(output);
  }

  for (const [line, expected] of SCREENS)
    test(line, async () => {
      const args = line.replace(/\$([A-Z]+)/u, (_, name) => captured[name] ?? '').split(' ');
      replay.clear();
      replay.omit(NEW_FIELDS);
      for (const variant of [args, [...args, '--json'], [...args, '--csv']])
        assert.deepEqual(
          await runInProcess(variant, await prepare(variant)),
          await runReleased(variant, await prepare(variant)),
        );
      replay.omit([]);
      for (const columns of [120, 80]) {
        const screen = await readScreen(args, columns);
        Object.assign(captured, expected.exec(screen)?.groups);
        assert.match(screen, expected);
        assert.doesNotMatch(screen, UNWANTED);
        if (/ (?:list|get)\b/u.test(line))
          assert.doesNotMatch(screen, new RegExp(`^.{${columns + 1}}`, 'mu'));
      }
    });

  test('subscription list shows the backlog of each subscriber, and no other service', async () => {
    await waitFor('the event in the inbox', async () => {
      replay.clear();
      return /DEAD LETTERS\nbilling +shop:order\.\* +inbox +1 +0\n$/u.test(
        await readScreen(['subscription', 'list'], 80),
      );
    });
    const { items } = JSON.parse((await runInProcess(['subscription', 'list', '--json'], options)).stdout);
    assert.partialDeepStrictEqual(items, [{ service: 'billing', backlog: 1, dead_letters: 0 }]);
  });
});
