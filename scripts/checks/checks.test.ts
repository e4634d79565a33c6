import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, it } from 'node:test';
import { tempDir } from '../../test/support/temp.ts';
import { checkCycles } from './cycles.ts';
import { checkEstateWrites } from './estate-writes.ts';
import { checkImports } from './imports.ts';
import { checkLinks } from './links.ts';
import { checkLoops } from './loops.ts';
import { checkMachinePaths } from './machine-paths.ts';
import { checkOldReleases } from './old-releases.ts';
import { checkPackedLines } from './packed-lines.ts';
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

describe('checkCycles', () => {
  it("finds a cycle of types in the console's components", async () => {
    const list = 'packages/console/app/list.ts';
    const row = 'packages/console/app/row.tsx';
    const files = {
      [list]: "import { Row } from './row.tsx';",
      [row]: "import type { Item } from './list.ts';",
    };
    assert.deepEqual(await withFiles(files, checkCycles), [`${list} -> ${row} -> ${list}`]);
  });
});

describe('checkOldReleases', () => {
  it('finds our earlier versions outside migrations, the handover and tests', async () => {
    const mention = '// Written by 0.5.0.';
    const flagged = {
      'services/a/src/a.ts': mention,
      'packages/b/src/b.ts': '// pillar-api 0.1 rejects this field.',
      'infra/salt/c.py': '# Releases up to 0.5 cut the label.',
      'scripts/d.sh': '# Anything older than 0.5 also counts.',
    };
    const files = {
      ...flagged,
      'packages/b/src/migrations/one.ts': mention,
      'packages/b/src/handover.ts': mention,
      'packages/b/src/b.test.ts': mention,
      'packages/b/src/numbers.ts':
        "[0.5, '10.0.5.1', '0.5.1.2', 'other==0.5.0', 'up to 0.55', 'Salt.Box 0.5.0', '0.8.0']",
    };
    const problems = await withFiles(files, (root, names) => checkOldReleases(root, names, ['0.1', '0.5']));
    assert.deepEqual(
      problems.map((problem) => problem.split(':')[0]),
      Object.keys(flagged),
    );
  });
});

describe('checkEstateWrites', () => {
  it('rejects store writes from outside the pipeline, except for tokens', async () => {
    const write = (kind: string) => `await store.write({ mutations: [{ kind: '${kind}' }] });`;
    const files = {
      'services/pillar-api/src/pipeline/commit.ts': write('pillar.create'),
      'services/pillar-api/src/identity/tokens.ts': write('token.put'),
      'services/pillar-api/src/routes/fine.ts':
        "await estate.submit({ mutations: [{ kind: 'minion.put' }] });",
      'services/pillar-api/src/identity/masters.ts': write('master.put'),
      'services/pillar-api/src/routes/pillars.ts': write('pillar.create'),
      'services/pillar-api/src/bulk/import.ts': 'await parts.applyImport(id, batch);',
      'services/pillar-merger/src/repair.ts': "type Writer = Pick<EstateStore, 'getMinion' | 'write'>;",
    };
    const problems = await withFiles(files, checkEstateWrites);
    assert.deepEqual(
      problems.map((problem) => problem.split(': ')[0]),
      Object.keys(files).slice(3),
    );
  });
});

describe('checkLoops', () => {
  it('rejects loops and repeating timers in services, but not in tuned files, tests or commands', async () => {
    const text = 'setInterval(look, 5);\nsetTimeout(look, 5);\nwhile (!stop.signal.aborted) look();\n';
    const files = [
      'services/a/src/b/c.ts',
      'services/a/src/c.test.ts',
      'packages/bus/src/consume.ts',
      'packages/cli/src/c.ts',
    ];
    const problems = await withFiles(Object.fromEntries(files.map((file) => [file, text])), checkLoops);
    assert.deepEqual(
      problems.map((problem) => problem.split(': ')[0]),
      ['services/a/src/b/c.ts:1', 'services/a/src/b/c.ts:3'],
    );
  });
});

describe('checkPackedLines', () => {
  it('rejects spreading an object literal, but not a variable or a conditional', async () => {
    const spreads = ['{ a, b },', 'more,', '(a ? { a } : {}),', '{', '({ a } as const),'];
    const text = spreads.map((spread) => `...${spread}`).join('\n');
    const problems = await withFiles({ 'a.test.ts': text, 'b.md': text }, checkPackedLines);
    assert.deepEqual(
      problems.map((problem) => problem.split(': ')[0]),
      ['a.test.ts:1', 'a.test.ts:4', 'a.test.ts:5'],
    );
  });

  it('rejects spreading or destructuring an array literal, but not a list computed from one', async () => {
    const check = (code: string) => withFiles({ 'a.ts': `\n  ${code}\n` }, checkPackedLines);
    const spread = (list: string) => check(`run(first, ...${list});`);
    const declare = (list: string) => check(`const [a, b] = ${list};`);
    for (const list of ['[x, y]', '[x[0], []]', '[\n    x,\n    y,\n  ]']) {
      assert.deepEqual(await spread(list), ['a.ts:2: write these items without a spread']);
      assert.deepEqual(await declare(list), ['a.ts:2: declare these variables separately']);
      assert.deepEqual(await spread(`${list}.map(parse)`), []);
      assert.deepEqual(await declare(`${list}.sort()`), []);
    }
    assert.deepEqual(await declare('[...names]'), []);
  });
});

describe('checkReadmes', () => {
  it('requires a README in every package and service', () => {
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

describe('checkImports', () => {
  const api = 'services/pillar-api';
  const readme = {
    [`${api}/README.md`]: '| in `src/` | job |\n| `top.ts` | `low/` |\n| `a/`, `b/` | |\n| `low/` | |\n',
  };

  it('lets a folder of pillar-api import only from lower rows', async () => {
    const files = {
      ...readme,
      [`${api}/src/top.ts`]: "import { x } from './a/x.ts';",
      [`${api}/src/a/x.ts`]: "import './deep/y.ts';\nimport '../low/z.ts';\nexport * from '../b/x.ts';",
      [`${api}/src/low/z.ts`]: "import type {\n  Top,\n} from '../top.ts';\nawait import('../a/x.ts');",
      [`${api}/src/low/z.test.ts`]: "import '../top.ts';",
      [`${api}/src/new/x.ts`]: '',
    };
    assert.deepEqual(await withFiles(files, checkImports), [
      `${api}/src/a/x.ts: imports b/, which is not below a/ in ${api}/README.md`,
      `${api}/src/low/z.ts: imports top.ts, which is not below low/ in ${api}/README.md`,
      `${api}/src/low/z.ts: imports a/, which is not below low/ in ${api}/README.md`,
      `${api}/README.md: no row for new/`,
    ]);
  });

  it("finds imports of another workspace's tests, and of test support from the product", async () => {
    const support = '@colonnade/test-support';
    const importAll = (...names: string[]) => names.map((name) => `import '${name}';`).join('\n');
    const files = {
      ...readme,
      'packages/p/src/name.ts': importAll(`${support}/temp`),
      'packages/p/src/path.ts': importAll('../../../test/support/temp.ts', '../test/own.ts'),
      'packages/p/src/fine.test.ts': importAll(`${support}/temp`, '../test/own.ts'),
      'packages/p/test/own.ts': importAll('../../q/src/q.test.ts', '../../../test/e2e/a.ts'),
      'packages/p/package.json': JSON.stringify({
        exports: { './testing': './test/own.ts' },
        dependencies: { [support]: 'workspace:*' },
      }),
      'test/e2e/a.ts': importAll('../../packages/p/test/own.ts', '../support/temp.ts', '../faults/b.ts'),
      'test/support/temp.ts': importAll('../e2e/a.ts', './lock.ts', '../../packages/p/src/name.ts'),
      'scripts/tool.ts': importAll(
        '../test/runner/options.ts',
        '../test/support/temp.ts',
        '../test/e2e/a.ts',
      ),
    };
    const advice = `Share helpers through ${support}.`;
    assert.deepEqual(await withFiles(files, checkImports), [
      `packages/p/package.json: ${support} belongs in devDependencies`,
      'packages/p/package.json: exports test code',
      `packages/p/src/name.ts: product code imports ${support}/temp`,
      'packages/p/src/path.ts: product code imports ../../../test/support/temp.ts',
      'packages/p/src/path.ts: product code imports ../test/own.ts',
      `packages/p/test/own.ts: imports packages/q/src/q.test.ts by path. ${advice}`,
      `packages/p/test/own.ts: imports test/e2e/a.ts by path. ${advice}`,
      `test/e2e/a.ts: imports packages/p/test/own.ts by path. ${advice}`,
      `test/e2e/a.ts: imports test/support/temp.ts by path. ${advice}`,
      `test/support/temp.ts: imports test/e2e/a.ts by path. ${advice}`,
      `scripts/tool.ts: imports test/e2e/a.ts by path. ${advice}`,
    ]);
  });

  it('finds a service that is imported by name or path, or listed as a dependency', async () => {
    const files = {
      ...readme,
      'packages/p/src/name.ts': "import '@colonnade/kms/keys';\nimport '@colonnade/value';",
      'packages/p/src/path.ts': "import '../../../services/kms/src/keys.ts';",
      'packages/p/test/free.ts': "import '../../../services/kms/src/keys.ts';",
      'packages/p/package.json': '{"dependencies": {"@colonnade/kms": "*", "@colonnade/value": "*"}}',
      'services/kms/src/keys.ts': "import './own.ts';\nimport '@colonnade/pillar-api';",
    };
    assert.deepEqual(await withFiles(files, checkImports), [
      'packages/p/src/name.ts: imports services/kms',
      'packages/p/src/path.ts: imports services/kms',
      `services/kms/src/keys.ts: imports ${api}`,
      'packages/p/package.json: depends on services/kms',
    ]);
  });
});

describe('checkLinks', () => {
  it('finds missing files and headings', async () => {
    const page = `# Start here, \`now\`\n[a](b/c.md#one-two) [b](b) [c](#start-here-now) [d](https://example.org/x)
[e](missing.md) [f](b/c.md#three) [g](#four) \`x.test.ts\` \`gone.test.ts\`\n\`\`\`\n[h](in-code.md)\n\`\`\`\n`;
    const files = { 'a.md': page, 'b/c.md': '## One two\n[up](../a.md)\n', 'b/x.test.ts': '' };
    const problems = await withFiles(files, checkLinks);
    assert.deepEqual(problems, [
      'a.md: missing.md: no such file',
      'a.md: b/c.md#three: no such heading',
      'a.md: #four: no such heading',
      'a.md: gone.test.ts: no such test',
    ]);
  });

  it('finds missing pages and headings that a program or an alert names', async () => {
    // Build the paths at runtime, or the check would flag this file.
    const page = (name: string) => `docs/${name}`;
    const files = {
      [page('a.md')]: '## One\n',
      'x.ts': `'see ${page('a.md#one')}, or ${page('b.md')}.'`,
      'y.yaml': `runbook: ${page('a.md#two')}`,
    };
    assert.deepEqual(await withFiles(files, checkLinks), [
      `x.ts: ${page('b.md')}: no such file`,
      `y.yaml: ${page('a.md#two')}: no such heading`,
    ]);
  });
});

describe('checkMachinePaths', () => {
  // Build the paths at runtime, or the check would flag this file.
  const home = ['', 'home', 'ann', 'colonnade'].join('/');
  const temporary = ['', 'tmp', 'x1'].join('/');

  it('reports home and temporary folders by file and line', async () => {
    const problems = await withFiles(
      { 'a.ts': `first\nconst x = '${home}';`, 'b.md': `see ${temporary}.` },
      checkMachinePaths,
    );
    assert.deepEqual(problems, [`a.ts:2: ${home.replace('/colonnade', '')}`, `b.md:1: ${temporary}.`]);
  });

  it('ignores system folders, relative paths, URLs and binary files', async () => {
    const text = `/etc/salt /srv/pillar /var/run ./tmp/x $HOME/work/x https://example.org/home/ann src/root/x`;
    const problems = await withFiles({ 'a.md': text, 'b.png': `\0${home}` }, checkMachinePaths);
    assert.deepEqual(problems, []);
  });
});
