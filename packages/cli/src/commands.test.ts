import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadCommands } from './commands.ts';

const loadCommandNames = async (firstWord?: string) =>
  (await loadCommands(firstWord)).map(({ path }) => path.join(' '));
const ALL_NAMES = await loadCommandNames();

test('a known first word loads its commands in order, without loading all the others', async () => {
  const groups = Map.groupBy(ALL_NAMES, (name) => name.split(' ')[0]);
  // `completion` is built in, so it has no file to load.
  groups.delete('completion');
  for (const [word, names] of groups) {
    const loaded = await loadCommandNames(word);
    assert.deepEqual(
      loaded.filter((line) => line.split(' ')[0] === word),
      names,
    );
    assert.ok(loaded.length < ALL_NAMES.length, word);
  }
});

test('any other word loads every command, for help and hints', async () => {
  assert.ok(ALL_NAMES.includes('pillar list'));
  for (const word of ['piller', '--help', 'completion'])
    assert.deepEqual(await loadCommandNames(word), ALL_NAMES);
});
