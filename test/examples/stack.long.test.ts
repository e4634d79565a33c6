// Runs the examples that examples.ts chooses against real servers.
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createBundledCli, type TestCli, writePrivateFile } from '@colonnade/test-support/cli/harness';
import { openShell } from '@colonnade/test-support/cli/shell';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { skipWithoutMongod } from '@colonnade/test-support/mongo';
import type { TestStack } from '@colonnade/test-support/stack';
import { runInTerminal } from '@colonnade/test-support/terminal';
import { formatExampleCommand } from '../../packages/cli/src/terminal/command-line.ts';
import { EXAMPLE_FILES, publishEvent, resetEstate } from './estate.ts';
import { kubernetesExamples, singleStackExamples } from './examples.ts';
import { runInForwardingShell } from './forwarding-shell.ts';
import { PREPARATIONS, RUNS_UNTIL_INTERRUPTED, STUB_PROGRAMS, SUBSTITUTIONS } from './preparations.ts';
import { addKubernetes, startExampleServers } from './servers.ts';

/** Pipes and redirections. */
const REDIRECTS = /[|<>]/u;
/** Commands that prompt for more than a "yes" or start an editor. */
const INTERACTIVE_COMMANDS =
  /^colonnade (?:login|.*\bedit\b|(?:pillar|secret) (?:create|replace)(?!.*--value))/u;

const skipKube = await skipWithoutKube();

const getExpectedExitCode = (line: string) => (line.includes(' --propose') ? 9 : 0);

describe('the examples in --help', { skip: await skipWithoutMongod(), timeout: 2_400_000 }, () => {
  const resources = new AsyncDisposableStack();
  let cli: TestCli;
  let world: TestStack;
  let variables: Record<string, string>;
  let clockAtReset = '';

  before(async () => {
    cli = resources.use(await createBundledCli({ EDITOR: 'code' }));
    await openShell(cli);
    for (const [name, text] of Object.entries(STUB_PROGRAMS))
      await writeFile(path.join(cli.dir, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    ({ world, variables } = await startExampleServers(resources, cli.dir));
    await resetEstate(world.api);
    await publishEvent(world.api);
  });
  after(() => resources.disposeAsync());

  function getPromptAnswers(example: string) {
    if (example.startsWith('login'))
      return [{ expect: '[Tt]oken.*: ', send: `${world.stack.secrets.adminToken}\r` }];
    if (/^(?:pillar|secret) (?:create|replace)(?!.*--value-file)/u.test(example))
      return ['Secret: ', 'again: '].map((expect) => ({ expect, send: 'two\r' }));
    return [{ expect: 'Type "yes"', send: 'yes\r' }];
  }

  async function createHome(): Promise<string> {
    const home = await mkdtemp(path.join(cli.dir, 'home-'));
    for (const [name, text] of Object.entries({ ...EXAMPLE_FILES, token: world.stack.secrets.adminToken })) {
      await mkdir(path.dirname(path.join(home, name)), { recursive: true });
      await writePrivateFile(home, name, `${text}\n`);
    }
    return home;
  }

  async function runExample(example: string): Promise<void> {
    const line = SUBSTITUTIONS.reduce(
      (text, [placeholder, replacement]) => text.replace(placeholder, replacement),
      formatExampleCommand(example),
    );
    assert.doesNotMatch(line, /:\/\/[^"]|[ =]\/\w/u, 'a host or a path needs a stand-in in preparations.ts');
    const readClock = async () => (await world.api.stream('GET', '/changes?once=true')).text();
    if (clockAtReset !== (await readClock())) clockAtReset = await resetEstate(world.api).then(readClock);
    const setupLines = PREPARATIONS.filter(([pattern]) => pattern.test(example)).map(([, lines]) => lines);
    const cwd = await createHome();
    const options = { cwd, env: { ...cli.env, ...variables, HOME: cwd, XDG_CONFIG_HOME: cwd } };
    const isEndless = RUNS_UNTIL_INTERRUPTED.test(example);
    const lines = [...setupLines, isEndless ? `timeout --foreground 3 ${line}` : line].join('\n');
    const needsTerminal = isSoakTest || isEndless || INTERACTIVE_COMMANDS.test(line) || REDIRECTS.test(line);
    const { code, output } = needsTerminal
      ? await runInTerminal(['bash', '-eo', 'pipefail', '-c', lines], {
          ...options,
          steps: getPromptAnswers(example),
        })
      : await runInForwardingShell(lines, options);
    assert.equal(code, isEndless ? 124 : getExpectedExitCode(example), output.slice(-800));
  }

  for (const example of singleStackExamples) test(example, () => runExample(example));

  // Only the soak run has such examples.
  if (kubernetesExamples.length === 0) return;
  describe('with Kubernetes', { skip: skipKube }, () => {
    before(() => addKubernetes(resources, world.stack));
    for (const example of kubernetesExamples) test(example, () => runExample(example));
  });
});
