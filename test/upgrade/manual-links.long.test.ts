import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { RELEASES } from '@colonnade/test-support/releases';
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

/** Returns whether a link works, along with all the links of a forwarding page that it leads to. */
function isValidLink(folder: string, link: string): boolean {
  const [page = '', anchor] = link.split('#');
  const file = path.join(folder, page);
  if (!existsSync(file)) return false;
  const text = readFileSync(file, 'utf8');
  if (anchor !== undefined && !listHeadingAnchors(text).has(anchor)) return false;
  if (!text.startsWith('This page has moved')) return true;
  return [...text.matchAll(/\]\((.+)\)/gu)].every(([, to = '']) => isValidLink(path.dirname(file), to));
}

test('the package has every page and heading that an earlier release names', async (t) => {
  await using release = await tempDir('manual-links');
  writeRelease(release.path);
  for (const [version, commit] of Object.entries(RELEASES)) {
    await t.test(version, () => {
      const links = listManualLinks(commit);
      const broken = links.filter((link) => !isValidLink(release.path, link));
      assert.notEqual(links.length, 0);
      assert.deepEqual(broken, []);
    });
  }
});
