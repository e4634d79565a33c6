import path from 'node:path';
import type { ReportProgress } from '@colonnade/embedded/servers';
import { findKube } from '@colonnade/test-support/find-kube';
import { buildGo, skipWithoutGo } from '@colonnade/test-support/go';
import { ensureVenv, readRequirements, skipWithoutSalt } from '@colonnade/test-support/python';
import { isLongTestFile, isSoakTestFile } from './select-files.ts';

/** Folders of slow tests, each with the Go program that they need. */
const goPrograms = [
  ['test/faults/', 'test/faults/checker'],
  ['test/conformance/audit-policy/', 'test/conformance/audit-policy'],
  ['packages/audit-webhook/', 'packages/audit-webhook/test/client-go'],
] as const;

/**
 * Builds the things that take minutes on a new machine in the background while other tests run: Kubernetes, the Go
 * reference programs and the Salt versions under test. A test that needs one sooner waits for the same build, and
 * reports any failure itself.
 * @returns a function that says whether a file would have to wait for a build
 */
export function startBackgroundBuilds(
  root: string,
  files: readonly string[],
  report: ReportProgress,
): (file: string) => boolean {
  const waiting = new Set<readonly string[]>();
  const prepare = (
    needsBuild: (file: string) => boolean,
    build: (dependents: string[]) => Promise<unknown>,
  ) => {
    const dependents = files.filter(needsBuild);
    if (dependents.length === 0) return;
    waiting.add(dependents);
    void build(dependents).finally(() => waiting.delete(dependents));
  };
  prepare(
    (file) => file.includes('.kube.'),
    () => findKube().catch((error: Error) => report(`no Kubernetes: ${error.message}`)),
  );
  // One Go build at a time, because each of them uses every core.
  let goBuilds: Promise<unknown> = Promise.resolve();
  for (const [tests, program] of skipWithoutGo() === false ? goPrograms : []) {
    prepare(
      (file) => file.startsWith(tests) && (isLongTestFile(file) || isSoakTestFile(file)),
      () => {
        goBuilds = goBuilds
          .then(() => buildGo(path.join(root, program)))
          .catch((error: Error) => report(`${program} could not be built: ${error.message}`));
        return goBuilds;
      },
    );
  }
  prepare(
    (file) => /^(?:test\/salt|test\/conformance\/yaml|infra\/salt)\//u.test(file),
    (dependents) => prepareSalt(root, dependents, report),
  );
  return (file) => [...waiting].some((dependents) => dependents.includes(file));
}

async function prepareSalt(
  root: string,
  dependents: readonly string[],
  report: ReportProgress,
): Promise<void> {
  if (await skipWithoutSalt()) return;
  // Only the soak run tests older versions.
  const versions = dependents.some(isSoakTestFile) ? ['3008', '3007', '3006'] : ['3008'];
  for (const version of versions) {
    const requirements = path.join(root, 'test', 'salt', `requirements-${version}.txt`);
    await ensureVenv(`salt-${version}`, await readRequirements(requirements)).catch((error: Error) =>
      report(`Salt ${version} could not be prepared: ${error.message}`),
    );
  }
}
