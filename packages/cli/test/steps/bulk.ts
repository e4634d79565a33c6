import assert from 'node:assert/strict';
import { readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { CliStep, StepContext } from '@colonnade/test-support/cli/harness';

const YES = [{ expect: 'Type "yes"', send: 'yes\r' }];
const yesIfPiped = ({ mode }: StepContext) => (mode === 'pipe' ? ['--yes'] : []);
const getExportPath = (context: StepContext) => path.join(context.dir, 'estate.yaml');

/** Steps that export the estate to a file, import it, and find its contents again. */
export const BULK_STEPS: readonly CliStep[] = [
  {
    command: 'export',
    args: (context) => ['--output-file', getExportPath(context)],
    output: /^$/,
    json: 'none',
    async after(context) {
      assert.equal((await stat(getExportPath(context))).mode & 0o777, 0o600);
      assert.match(await readFile(getExportPath(context), 'utf8'), /kind: estate[\s\S]*hello/);
      await writeFile(
        getExportPath(context),
        (await readFile(getExportPath(context), 'utf8')).replaceAll('hello', `hello ${context.mode}`),
      );
    },
  },
  {
    command: 'export',
    args: () => ['--secrets', 'omit'],
    output: /kind: pillar/,
    readOnly: true,
    json: 'none',
  },
  {
    command: 'import',
    args: (context) => [getExportPath(context), '--dry-run'],
    output: /update +pillar[\s\S]*pillars: 0 new, 1 changed/,
    readOnly: true,
  },
  {
    command: 'import',
    args: (context) => [getExportPath(context), ...yesIfPiped(context)],
    keystrokes: YES,
    output: /done, clock \d+/,
  },
  {
    command: 'pillar search',
    args: (context) => ['--value', `hello ${context.mode}`, '--since', '1h'],
    output: /PID[\s\S]*motd/,
    readOnly: true,
  },
];
