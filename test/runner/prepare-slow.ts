import path from 'node:path';
import type { Report } from '@colonnade/embedded/servers';
import { findKube } from '../support/find-kube.ts';
import { buildGo, skipWithoutGo } from '../support/go.ts';
import { ensureVenv, readRequirements } from '../support/python.ts';
import { isLong, isSoak } from './select-files.ts';

/** Folders of slow tests, each with the Go program that they need. */
const goPrograms = [
  ['test/faults/', 'test/faults/checker'],
  ['test/conformance/audit-policy/', 'test/conformance/audit-policy'],
  ['packages/audit-webhook/', 'packages/audit-webhook/test/client-go'],
] as const;

/**
 * Builds the things that take minutes on a new machine in the background while the quick tests run: Kubernetes, the Go
 * reference programs and the Salt versions under test. A test that needs one sooner waits for the same build, and
 * reports any failure itself.
 */
export async function prepareSlow(root: string, files: readonly string[], report: Report): Promise<void> {
  await Promise.all([
    prepareKube(files, report),
    prepareGo(root, files, report),
    prepareSalt(root, files, report),
  ]);
}

async function prepareKube(files: readonly string[], report: Report): Promise<void> {
  if (!files.some((file) => file.includes('.kube.'))) return;
  await findKube().catch((error: Error) => report(`no Kubernetes: ${error.message}`));
}

async function prepareGo(root: string, files: readonly string[], report: Report): Promise<void> {
  if (skipWithoutGo() !== false) return;
  for (const [tests, program] of goPrograms) {
    if (!files.some((file) => file.startsWith(tests) && (isLong(file) || isSoak(file)))) continue;
    await buildGo(path.join(root, program)).catch((error: Error) =>
      report(`${program} could not be built: ${error.message}`),
    );
  }
}

async function prepareSalt(root: string, files: readonly string[], report: Report): Promise<void> {
  const users = files.filter((file) => /^(?:test\/salt|test\/conformance\/yaml|infra\/salt)\//u.test(file));
  if (users.length === 0) return;
  // Only the soak run tests older versions.
  const versions = users.some(isSoak) ? ['3008', '3007', '3006'] : ['3008'];
  for (const version of versions) {
    const requirements = path.join(root, 'test', 'salt', `requirements-${version}.txt`);
    await ensureVenv(`salt-${version}`, await readRequirements(requirements)).catch((error: Error) =>
      report(`Salt ${version} could not be prepared: ${error.message}`),
    );
  }
}
