import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadCommands } from '../commands.ts';
import { parseCommandLine } from './command-line.ts';
import { HELP_SECTIONS } from './help-sections.ts';

const COMMANDS = await loadCommands();

const parseOptions = async (line: string) =>
  (await parseCommandLine(COMMANDS, '', line.split(' ')))?.input.options;

test('every command is listed under exactly one task', () => {
  const words = new Set(COMMANDS.map(({ path }) => path[0]));
  assert.deepEqual(Object.values(HELP_SECTIONS).flat().sort(), [...words].sort());
});

test('--root and --to-root mean the same as --base and --to-base', async () => {
  for (const line of [
    'pillar get motd --base',
    'pillar move motd --collection web --to-base',
    'schema get motd --base',
    'protection set all --base --approver lead',
    'repository create main --base',
  ]) {
    const options = await parseOptions(line);
    assert.equal(options?.['to-base'] ?? options?.base, true, line);
    assert.deepEqual(await parseOptions(line.replace('base', 'root')), options, line);
  }
});

test('an option that takes one value refuses a second, without repeating either', async () => {
  for (const { path, options } of COMMANDS) {
    const option = Object.entries(options).find(([, { value, repeat }]) => value && !repeat);
    const name = option?.[0] ?? 'url';
    const [first = 'first', second = 'second'] = option?.[1].choices ?? [];
    const line = `${path.join(' ')} --${name} ${first} --${name} ${second}`;
    await assert.rejects(
      parseOptions(line),
      { message: `--${name} was given more than once, but takes only one value` },
      line,
    );
  }
  assert.equal((await parseOptions('audit list --user ann --user ann'))?.user, 'ann');
  await assert.rejects(parseOptions('audit list --kind nothing'), /Allowed choices/u);
});
