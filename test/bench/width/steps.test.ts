import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadCommands } from '../../../packages/cli/src/commands.ts';
import { BACKUP_STEP, CHAPTERS, EXEMPT_COMMANDS } from './steps.ts';

const startsWithWords = (line: string, words: string) => `${line} `.startsWith(`${words} `);

test('the benchmark either times a command or says why it does not', async () => {
  const commands = (await loadCommands()).map(({ path }) => path.join(' '));
  const lines = [...Object.values(CHAPTERS).flat(), BACKUP_STEP].map(({ line }) => line);
  const exemptions = Object.values(EXEMPT_COMMANDS).flat();
  const isTimed = (command: string) => lines.some((line) => startsWithWords(line, command));
  const isExempt = (command: string) => exemptions.some((words) => startsWithWords(command, words));
  assert.deepEqual(
    commands.filter((command) => isTimed(command) === isExempt(command)),
    [],
  );
  assert.deepEqual(
    [...lines, ...exemptions].filter(
      (line) => !commands.some((command) => startsWithWords(line, command) || startsWithWords(command, line)),
    ),
    [],
  );
});
