import { listChangedFiles, readVersion } from '../../test/runner/checkout.ts';
import {
  findReleaseBlocker,
  getResultKey,
  RESULTS_FILE,
  type RecordedResult,
  readResults,
} from '../../test/runner/results.ts';
import { selectFiles } from '../../test/runner/select-files.ts';

const isSource = (file: string) =>
  /^(?:infra|packages|scripts|services)\//u.test(file) && !/\/test\/|\.test\.\w+$|\.md$/u.test(file);

/** Reports which test files have not passed in the soak run, with nothing skipped, since the version was raised. */
export async function checkTestResults(root: string): Promise<{ isComplete: boolean; lines: string[] }> {
  const [version, results] = await Promise.all([readVersion(root), readResults(root)]);
  const files = await selectFiles(root, { suite: 'soak', paths: [] });
  const accepted: RecordedResult[] = [];
  const pending: string[] = [];
  for (const file of files) {
    const result = results.get(getResultKey(file, 'soak'));
    const blocker = findReleaseBlocker(result, version);
    if (blocker === undefined) accepted.push(result as RecordedResult);
    else pending.push(`  ${file}: ${blocker}`);
  }
  const isComplete = pending.length === 0 && accepted.length > 0;
  const age = await describeAge(root, accepted);
  if (isComplete)
    return {
      isComplete,
      lines: [...age, `Every test file has passed since the version was raised to ${version}.`],
    };
  const lines = [
    'Still to pass in npm run test:soak:',
    ...pending,
    '',
    ...age,
    `Not ready to release ${version}. Run the files that have not passed at this version, and commit ${RESULTS_FILE}:`,
    `  ${pending.length} of ${files.length} files: npm run test:soak -- --missing`,
  ];
  return { isComplete, lines };
}

async function describeAge(root: string, results: readonly RecordedResult[]): Promise<string[]> {
  const [oldest] = results.toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at));
  if (oldest === undefined) return [];
  const origin = `the oldest result (${oldest.file}, commit ${oldest.commit})`;
  const changed = await listChangedFiles(root, oldest.commit).catch(() => undefined);
  if (changed === undefined)
    return [
      `warning: cannot count the source files changed since ${origin}, because git can't find that commit.`,
    ];
  const count = changed.filter(isSource).length;
  return [`${count} source ${count === 1 ? 'file has' : 'files have'} changed since ${origin}.`];
}
