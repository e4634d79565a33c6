import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { AUDIT_KUBE_STEPS } from '@colonnade/test-support/cli/audit-kube-steps';
import { splitWords } from '@colonnade/test-support/cli/shell';
import { listCommandApiOperations } from '../src/command.ts';
import { DEPLOY_COMMANDS } from '../src/host/deploy.ts';
import { loadCommands } from '../src/index.ts';
import { GLOBAL_OPTIONS, parseCommandLine } from '../src/terminal/command-line.ts';
import { findLocalCompletions } from '../src/terminal/completion.ts';
import { BULK_STEPS } from './steps/bulk.ts';
import { ESTATE_STEPS } from './steps/estate.ts';
import { EVENT_STEPS } from './steps/events.ts';
import { HISTORY_STEPS } from './steps/history.ts';
import { HOOK_STEPS } from './steps/hooks.ts';
import { OPERATE_STEPS } from './steps/operate.ts';
import { PILLAR_STEPS } from './steps/pillars.ts';
import { POLICY_STEPS } from './steps/policies.ts';
import { SECRET_STEPS } from './steps/secrets.ts';
import { TASK_STEPS } from './steps/tasks.ts';
import { TLS_STEPS } from './steps/tls.ts';

const COMMANDS = await loadCommands();

const names = COMMANDS.map(({ path }) => path.join(' '));

describe('the command table', () => {
  test('every command that is more than a single request has a step', () => {
    const exercisedCommands = new Set(
      [
        ...ESTATE_STEPS,
        ...EVENT_STEPS,
        ...PILLAR_STEPS,
        ...SECRET_STEPS,
        ...OPERATE_STEPS,
        ...BULK_STEPS,
        ...TASK_STEPS,
        ...HISTORY_STEPS,
        ...HOOK_STEPS,
        ...POLICY_STEPS,
        ...AUDIT_KUBE_STEPS,
        ...TLS_STEPS,
      ].map(({ command }) => command),
    );
    // These commands need hosts, so test/deploy covers them.
    for (const { path } of DEPLOY_COMMANDS) exercisedCommands.add(path.join(' '));
    // These commands need the package, so test/newcomer covers them.
    exercisedCommands.add('start').add('master module');
    // These commands need git, so test/review covers them.
    for (const name of ['pull', 'plan', 'apply', 'repository set', 'repository trust', 'repository untrust'])
      exercisedCommands.add(name);
    // This command writes a tree for Salt, so render.test.ts and test/salt cover it.
    exercisedCommands.add('render');
    // These commands need several users, so test/review covers them.
    exercisedCommands.add('proposal get').add('proposal approve');
    // This command fixes a held inventory, so test/salt covers it.
    exercisedCommands.add('protection trust');
    // test/examples runs each command that sends only one request.
    for (const { path, calls } of COMMANDS)
      if (typeof calls === 'string') exercisedCommands.add(path.join(' '));
    assert.deepEqual([...exercisedCommands].sort(), names.toSorted());
  });

  test('every group has a description', () => {
    const groups = new Set(
      COMMANDS.flatMap(({ path }) => path.slice(0, -1).map((_, i) => path.slice(0, i + 1).join(' '))),
    );
    const describedGroups = COMMANDS.filter(({ group }) => group).map(({ path }) =>
      path.slice(0, -1).join(' '),
    );
    assert.deepEqual(describedGroups.sort(), [...groups].sort(), 'one command of each group needs `group`');
  });

  for (const command of COMMANDS) {
    test(`${command.path.join(' ')} has examples that parse as that command`, async () => {
      assert.ok(command.examples.length > 0);
      for (const [line] of command.examples) {
        const commandLine = line.replace(/^(?:.*?[ (])?colonnade /u, '').replace(/ [|<>)].*$|\)$/u, '');
        const parsed = await parseCommandLine(COMMANDS, '0', splitWords(commandLine));
        assert.deepEqual(parsed?.command.path, command.path, line);
      }
    });
  }

  test('refuses an extra argument before doing anything', async () => {
    for (const { path, args, options } of COMMANDS) {
      const specs = Object.values(args);
      if (specs.some(({ repeat }) => repeat)) continue;
      const argv = [...path, ...specs.map(() => 'x'), 'extra-1'];
      const requiredOptions = Object.entries(options).flatMap(([name, spec]) =>
        spec.required ? [`--${name}`, spec.choices?.[0] ?? 'x'] : [],
      );
      await assert.rejects(parseCommandLine(COMMANDS, '0', [...argv, ...requiredOptions]), {
        code: 'misconfigured',
        message: /^1 argument too many: /u,
      });
    }
  });

  test('suggests the option that an extra argument was meant for', async () => {
    for (const [line, hint] of [
      ['minion set salt-east shop-1.example web-shop', '--collection web-shop'],
      ['audit find greeting', '--name greeting'],
      ['collection create shop "Web shops"', '--name "Web shops"'],
      ['pillar create password hunter2 --secret --root', '--value'],
    ] as const) {
      await assert.rejects(parseCommandLine(COMMANDS, '0', splitWords(line)), ({ message }: Error) =>
        message.endsWith(`; did you mean ${hint}?`),
      );
    }
  });

  test('every command that sends a new plain value asks for the guess', () => {
    const writes =
      /^(?:POST \/(?:pillars|tasks|import)|PUT \/pillars\/:pid(?:\/outline)?|PUT .*\/defaults)$/u;
    const unguessed = COMMANDS.filter(
      (command) =>
        listCommandApiOperations(command).some((name) => writes.test(name)) &&
        !('not-secret' in command.options),
    );
    // Rules and techniques hold no values of their own, and a lookup secret is always encrypted.
    assert.deepEqual(unguessed.map(({ path }) => path.join(' ')).sort(), [
      'rule set',
      'secret create',
      'technique reload',
    ]);
  });

  test('no option takes a secret', () => {
    for (const command of COMMANDS) {
      for (const [name, spec] of Object.entries(command.options)) {
        const looksSecret =
          /token|password|secret|key/u.test(name) &&
          'value' in spec &&
          // An option that takes a file, a name, a glob of names, an id or a fixed choice holds no secret.
          spec.value !== 'FILE' &&
          spec.value !== 'NAME' &&
          spec.value !== 'GLOB' &&
          spec.value !== 'ID' &&
          spec.choices === undefined;
        // --secret-ref and --secret-text take the paths of secrets.
        assert.ok(
          !looksSecret || /^(?:token-lifetime|secret-ref|secret-text)$/u.test(name),
          `${command.path.join(' ')} --${name}`,
        );
      }
    }
  });

  test('completion offers commands, options and choices, and nothing where a file is expected', () => {
    const complete = (...typedWords: string[]) =>
      findLocalCompletions(COMMANDS, typedWords, {}).map(({ word }) => word);
    assert.ok(complete('').includes('pillar'));
    assert.deepEqual(complete('pil'), ['pillar']);
    assert.ok(complete('pillar', '').includes('reveal'));
    assert.deepEqual(complete('pillar', 'get', '--val'), ['--value-only']);
    assert.deepEqual(complete('pillar', 'set', 'x', '--as', ''), ['json', 'yaml', 'text', 'binary']);
    assert.deepEqual(complete('pillar', 'set', 'x', '--value-file', ''), []);
    for (const name of Object.keys(GLOBAL_OPTIONS)) assert.ok(complete('status', '--').includes(`--${name}`));
  });
});
