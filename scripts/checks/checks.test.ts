import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, it } from 'node:test';
import { tempDir } from '../../test/support/temp.ts';
import { checkLinks } from './links.ts';
import { checkMachinePaths } from './machine-paths.ts';
import { checkReadmes } from './readmes.ts';

async function withFiles(
  contents: Readonly<Record<string, string>>,
  check: (root: string, files: string[]) => Promise<string[]>,
): Promise<string[]> {
  await using dir = await tempDir('checks');
  for (const [file, text] of Object.entries(contents)) {
    await mkdir(path.dirname(path.join(dir.path, file)), { recursive: true });
    await writeFile(path.join(dir.path, file), text);
  }
  return await check(dir.path, Object.keys(contents));
}

describe('checkReadmes', () => {
  it('asks for one in every package and service', () => {
    const files = [
      'packages/a/README.md',
      'packages/a/x.ts',
      'packages/b/src/README.md',
      'services/c/main.ts',
      'x/y.ts',
    ];
    assert.deepEqual(checkReadmes(files), ['packages/b: no README.md', 'services/c: no README.md']);
  });
});

describe('checkLinks', () => {
  it('finds files and headings that are not there', async () => {
    const page = `# Start here, \`now\`\n[a](b/c.md#one-two) [b](b) [c](#start-here-now) [d](https://example.org/x)
[e](missing.md) [f](b/c.md#three) [g](#four) \`x.test.ts\` \`gone.test.ts\`\n\`\`\`\n[h](in-code.md)\n\`\`\`\n`;
    const files = { 'a.md': page, 'b/c.md': '## One two\n[up](../a.md)\n', 'b/x.test.ts': '' };
    const faults = await withFiles(files, checkLinks);
    assert.deepEqual(faults, [
      'a.md: missing.md: no such file',
      'a.md: b/c.md#three: no such heading',
      'a.md: #four: no such heading',
      'a.md: gone.test.ts: no such test',
    ]);
  });
});

describe('checkMachinePaths', () => {
  // Put together here, so that this file is not a fault itself.
  const home = ['', 'home', 'ann', 'colonnade'].join('/');
  const temporary = ['', 'tmp', 'x1'].join('/');

  it('finds homes and temporary folders, with file and line', async () => {
    const faults = await withFiles(
      { 'a.ts': `first\nconst x = '${home}';`, 'b.md': `see ${temporary}.` },
      checkMachinePaths,
    );
    assert.deepEqual(faults, [`a.ts:2: ${home.replace('/colonnade', '')}`, `b.md:1: ${temporary}.`]);
  });

  it('leaves system folders, relative paths, addresses and binary files alone', async () => {
    const text = `/etc/salt /srv/pillar /var/run ./tmp/x $HOME/work/x https://example.org/home/ann src/root/x`;
    const faults = await withFiles({ 'a.md': text, 'b.png': `\0${home}` }, checkMachinePaths);
    assert.deepEqual(faults, []);
  });
});
