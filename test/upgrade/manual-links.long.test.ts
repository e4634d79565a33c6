import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { LAST_RELEASE } from '@colonnade/test-support/releases';
import { tempDir } from '@colonnade/test-support/temp';
import { writeRelease } from '../../packages/deploy/src/release-files.ts';
import { PACKAGE_ROOT } from '../../packages/service-kit/src/programs.ts';
import { listHeadingAnchors } from '../../scripts/checks/links.ts';

const SHIPPED = ['infra', 'packages', 'services', 'scripts/bootstrap', ':!*.md', ':!*.test.*', ':!*/test/*'];

/** Lists the pages and headings that a release names in its alerts, messages and configuration files. */
function listManualLinks(commit: string): string[] {
  const args = ['grep', '-hI', '--no-line-number', '--no-color', 'docs/', commit, '--', ...SHIPPED];
  const lines = execFileSync('git', args, { cwd: PACKAGE_ROOT, encoding: 'utf8' });
  const withoutComments = lines.replaceAll(/^ *(?:\/\/|\/?\*).*$/gmu, '');
  return [...new Set(withoutComments.match(/\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/gu))];
}

function isValidLink(folder: string, link: string): boolean {
  const [page = '', anchor] = link.split('#');
  const file = path.join(folder, page);
  if (!existsSync(file)) return false;
  return anchor === undefined || listHeadingAnchors(readFileSync(file, 'utf8')).has(anchor);
}

test('the package has every page and heading that the last release names', async () => {
  await using release = await tempDir('manual-links');
  writeRelease(release.path);
  const links = listManualLinks(LAST_RELEASE);
  const broken = links.filter((link) => !isValidLink(release.path, link));
  assert.notEqual(links.length, 0);
  assert.deepEqual(broken, []);
});
