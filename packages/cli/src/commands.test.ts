import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadCommands } from './commands.ts';

const linesOf = async (firstWord?: string) =>
  (await loadCommands(firstWord)).map(({ path }) => path.join(' '));
const ALL = await linesOf();

test('a known first word loads its commands in order, without loading all the others', async () => {
  const groups = Map.groupBy(ALL, (line) => line.split(' ')[0]);
  // `completion` is built in, so it has no file to load.
  groups.delete('completion');
  for (const [word, lines] of groups) {
    const loaded = await linesOf(word);
    assert.deepEqual(
      loaded.filter((line) => line.split(' ')[0] === word),
      lines,
    );
    assert.ok(loaded.length < ALL.length, word);
  }
});

test('any other word loads every command, for help and hints', async () => {
  assert.ok(ALL.includes('pillar list'));
  for (const word of ['piller', '--help', 'completion']) assert.deepEqual(await linesOf(word), ALL);
});
