import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { chmod, mkdir, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { findOnPath } from '@colonnade/embedded/servers';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { createHookFolder, type TestHookFolder } from '@colonnade/test-support/hook-runner/hook-folder';
import { fc } from '@colonnade/test-support/property';

const CASE_COUNT = getCaseCount(150, 40);

const skip =
  findOnPath('run-parts', process.env).length === 0 && 'no run-parts on the PATH (Debian: debianutils)';

/**
 * Compares hook-runner with run-parts where their rules agree: which files are hooks, what order they run in, that exit
 * code 0 means success, and that an error stops the run. Unlike hook-runner, run-parts requires names to match a
 * pattern, has no warnings, and gives up on a dangling link.
 */
type Entry = { name: string; kind: 'hook' | 'not executable' | 'folder' | 'link to a hook'; code: number };

const entries: fc.Arbitrary<Entry[]> = fc.uniqueArray(
  fc.record({
    name: fc
      .oneof(fc.stringMatching(/^[A-Za-z0-9_.-]{1,12}$/u), fc.stringMatching(/^[0-9]{2}-[a-zéß✓𝄞 ']{1,6}$/u))
      .filter((name) => !['.', '..', 'target'].includes(name) && !name.toLowerCase().endsWith('.disabled')),
    kind: fc.constantFrom<Entry['kind']>(
      'hook',
      'hook',
      'hook',
      'not executable',
      'folder',
      'link to a hook',
    ),
    code: fc.constantFrom(0, 0, 0, 0, 1, 31),
  }),
  { selector: ({ name }) => name, maxLength: 8 },
);

async function createEntry(hooks: TestHookFolder, { name, kind, code }: Entry): Promise<void> {
  const file = path.join(hooks.path, name);
  if (kind === 'folder') return void (await mkdir(file));
  const outside = path.join(path.dirname(hooks.path), `target of ${name}`);
  const script = await hooks.add(kind === 'link to a hook' ? `../target of ${name}` : name, '');
  await writeFile(script, `#!/bin/sh\necho "$0"\nexit ${code}\n`);
  if (kind === 'not executable') await chmod(script, 0o644);
  if (kind === 'link to a hook') await symlink(outside, file);
}

/** Returns the hooks that run-parts ran, and whether it succeeded. */
async function runParts(folder: string): Promise<{ ran: string[]; ok: boolean }> {
  const options = { env: { PATH: process.env.PATH, LC_ALL: 'C' } };
  const lines = (text: string) => text.split('\n').filter((line) => line !== '');
  try {
    const { stdout } = await promisify(execFile)(
      'run-parts',
      ['--exit-on-error', '--regex=.*', folder],
      options,
    );
    return { ran: lines(stdout), ok: true };
  } catch (error) {
    return { ran: lines((error as { stdout: string }).stdout), ok: false };
  }
}

test('for any folder, runs the same hooks in the same order as run-parts, and stops at the same one', {
  skip,
}, async () => {
  const counts = { stopped: 0, ran: 0 };
  await fc.assert(
    fc.property(entries, async (folder) => {
      await using hooks = await createHookFolder();
      for (const entry of folder) await createEntry(hooks, entry);
      const [expected, actual] = await Promise.all([runParts(hooks.path), hooks.run()]);
      assert.deepEqual(
        actual.results.map(({ stdout }) => stdout.replace(/\n$/u, '')),
        expected.ran,
      );
      assert.equal(actual.status === 'ok', expected.ok);
      counts.ran += expected.ran.length;
      counts.stopped += expected.ok ? 0 : 1;
    }),
    { numRuns: CASE_COUNT },
  );
  // Check that the cases were not trivial, since empty folders would always match.
  assert.ok(counts.ran > CASE_COUNT * 0.66 && counts.stopped > CASE_COUNT / 15, JSON.stringify(counts));
});
