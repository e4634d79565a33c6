import path from 'node:path';
import { createModuleGraph } from '../../test/runner/module-graph.ts';
import { selectFiles, TEST_FOLDERS } from '../../test/runner/select-files.ts';

/** The runner starts this file itself, to wrap other files' tests. */
const SHARED_PROCESS = 'test/runner/shared-process.ts';
const SCRIPT = /\.[cm]?[jt]sx?$/u;
const NAMED_LIKE_TEST = /[._](?:test|spec)\.\w+$/u;
/** Importing only `run`, `mock` or a hook from node:test declares no test. */
const DECLARES_TESTS =
  /^import [^;]*\b(?:test|it|describe|suite)\b[^;]* from 'node:test'|require\('node:test'\)|\b(?:soakTest|getCaseCount|fc\.assert)\(/mu;
const PYTHON_TEST = /^\s*(?:async )?def test/mu;

/** Finds tests that no npm script runs. */
export async function checkTestsRun(root: string, files: readonly string[]): Promise<string[]> {
  const modules = createModuleGraph(root);
  const testFiles = await selectFiles(root, { suite: 'soak', paths: [] });
  const loaded = new Set(modules.listLoadedFiles([...testFiles, SHARED_PROCESS]));

  // The runner starts only TypeScript, so a test in another language needs a file nearby that names and starts it.
  const isStarted = (file: string) => {
    const { name, base } = path.posix.parse(file);
    const quotes = [`'${name}'`, `'${base}'`, `/${base}'`];
    const isNearby = (loadedFile: string) => file.startsWith(`${path.posix.dirname(loadedFile)}/`);
    return [...loaded].some(
      (loadedFile) =>
        isNearby(loadedFile) && quotes.some((quote) => modules.getSource(loadedFile).includes(quote)),
    );
  };

  const findProblem = (file: string): string | undefined => {
    if (!SCRIPT.test(file)) {
      const isTest =
        NAMED_LIKE_TEST.test(file) || (file.endsWith('.py') && PYTHON_TEST.test(modules.getSource(file)));
      if (!isTest || isStarted(file)) return undefined;
      return 'nothing runs these tests. Start them, by name, from a test file in this folder or above it.';
    }
    if (NAMED_LIKE_TEST.test(file))
      return `no script runs this file. Name it *.test.ts, and keep it under one of: ${TEST_FOLDERS.join(', ')}.`;
    if (!DECLARES_TESTS.test(modules.getSource(file))) return undefined;
    return 'no test file imports these tests. Import them by a relative path, or name the file *.test.ts.';
  };

  return files.flatMap((file) => {
    const problem = loaded.has(file) ? undefined : findProblem(file);
    return problem === undefined ? [] : [`${file}: ${problem}`];
  });
}
