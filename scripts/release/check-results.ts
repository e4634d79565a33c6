import { listChangedFiles, readVersion } from '../../test/runner/checkout.ts';
import { SUITES, type Suite } from '../../test/runner/options.ts';
import {
  findReleaseBlocker,
  getResultKey,
  RESULTS_FILE,
  type RecordedResult,
  readResults,
} from '../../test/runner/results.ts';
import { selectFiles } from '../../test/runner/select-files.ts';

const COMMANDS: Record<Suite, string> = {
  everyday: 'npm test',
  long: 'npm run test:long',
  soak: 'npm run test:soak',
};

const isSource = (file: string) =>
  /^(?:infra|packages|scripts|services)\//u.test(file) && !/\/test\/|\.test\.\w+$|\.md$/u.test(file);

/** Reports which test files have not passed, with nothing skipped, since the version was raised. */
export async function checkTestResults(root: string): Promise<{ isComplete: boolean; lines: string[] }> {
  const [version, results] = await Promise.all([readVersion(root), readResults(root)]);
  const lines: string[] = [];
  const summary: string[] = [];
  const accepted: RecordedResult[] = [];
  for (const suite of SUITES) {
    const files = await selectFiles(root, { suite, paths: [] });
    const pendingLines = files.flatMap((file) => {
      const result = results.get(getResultKey(file, suite));
      const blocker = findReleaseBlocker(result, version);
      if (blocker !== undefined) return `  ${file}: ${blocker}`;
      accepted.push(result as RecordedResult);
      return [];
    });
    if (pendingLines.length === 0) continue;
    lines.push(`Still to pass in ${COMMANDS[suite]}:`, ...pendingLines, '');
    summary.push(`  ${pendingLines.length} of ${files.length} files: ${COMMANDS[suite]} -- --missing`);
  }
  const isComplete = summary.length === 0 && accepted.length > 0;
  lines.push(...(await describeAge(root, accepted)));
  lines.push(
    isComplete
      ? `Every test file has passed since the version was raised to ${version}.`
      : `Not ready to release ${version}. Run the files that have not passed at this version, and commit ${RESULTS_FILE}:`,
    ...summary,
  );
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
