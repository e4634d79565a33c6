// Runs `colonnade start` of any version on one folder, with either store.
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { getCliPath } from '@colonnade/test-support/bundles';
import { installRelease, RELEASES } from '@colonnade/test-support/releases';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { startAsUser } from '../../newcomer/start-as-user.ts';

export type Release = keyof typeof RELEASES;
export type Site = Awaited<ReturnType<typeof startSite>>;
export type SiteOptions = {
  dir: string;
  /** The release that creates the folder. */
  release: Release;
  /** Every service gets these variables. */
  settings: Record<string, string>;
  exchangePort: number;
};

export const LONG_WAIT = { limitMs: 120_000, everyMs: 500 };

export const isSince = (release: Release, first: Release): boolean =>
  release.localeCompare(first, 'en', { numeric: true }) >= 0;

/** `start` chooses its own store, and early releases pass no settings on, so this adds them to each service it spawns. */
const buildPreload = (settings: object) => `const childProcess = require('node:child_process');
const { spawn } = childProcess;
childProcess.spawn = (command, args, options) =>
  spawn(command, args, options?.env?.NATS_URL ? { ...options, env: { ...options.env, ...${JSON.stringify(settings)} } } : options);
require('node:module').syncBuiltinESMExports();
// Before 0.3, starting was a program of its own.
if (process.argv[1].endsWith('embedded/src/main.ts')) process.argv.splice(2, 1);
`;

/** `as NAME COMMAND` uses the token in the folder NAME, and `as_ann` the approver's sign-in. */
const PRELUDE = `as() { (export COLONNADE_TOKEN_FILE="$1/token"; shift; "$@"); }
as_ann() { (unset COLONNADE_TOKEN_FILE; export COLONNADE_TOKEN="$(jq -r '.profiles[].token' ann/colonnade/*.json)"; "$@"); }
commit() { git add "$1"; git -c user.name=test -c user.email=test@example.com commit --quiet --message "$2"; }
propose() { name=$1; shift; colonnade "$@" --propose --reason Needed --json > $name.json || [ $? = 9 ]; jq -er .id $name.json > $name; }`;

async function findPrograms(release: Release | undefined) {
  if (release === undefined) return { root: REPO_ROOT, cli: getCliPath(), starter: getCliPath() };
  const root = await installRelease(RELEASES[release]);
  const hasStart = isSince(release, '0.3');
  const cli = path.join(root, hasStart ? 'lib/colonnade.cjs' : '.colonnade/cli/colonnade.cjs');
  return { root, cli, starter: hasStart ? cli : path.join(root, 'packages/embedded/src/main.ts') };
}

export async function startSite(version: 'release' | 'checkout', options: SiteOptions) {
  const { dir, release, settings, exchangePort } = options;
  const { root, cli, starter } = await findPrograms(version === 'release' ? release : undefined);
  const resolvePath = (name: string) => path.join(dir, name);
  const readText = async (name: string) => (await readFile(resolvePath(name), 'utf8')).trim();
  await writeFile(resolvePath('preload.cjs'), buildPreload(settings));
  const args = [
    ...(isSince(release, '0.3') ? ['--empty'] : []),
    ...(isSince(release, '0.2') ? ['--exchange', String(exchangePort)] : []),
  ];
  const NODE_OPTIONS = `--require=${JSON.stringify(resolvePath('preload.cjs'))}`;
  const started = await startAsUser(starter, dir, args, { NODE_OPTIONS });
  const adminToken = await readText('.colonnade/data/secrets/admin-token');

  /** Sends a request such as `GET /masters`, which must succeed. */
  async function send(request: string, body?: object, token = adminToken) {
    const [method = '', route] = request.split(' ');
    const response = await fetch(started.url + route, {
      method,
      headers: {
        authorization: `Bearer ${token}`,
        connection: 'close',
        ...(body && { 'content-type': 'application/json' }),
        ...(/^DELETE |\/(?:rotate|restore)$/u.test(request) && { 'if-match': '*' }),
      },
      body: body === undefined ? null : JSON.stringify(body),
    });
    const text = await response.text();
    assert.ok(response.ok, `${request}: ${text}`);
    return JSON.parse(text || '{}');
  }

  return {
    ...started,
    /** The sources of the version that is running. */
    root,
    dir,
    release,
    adminToken,
    resolvePath,
    readText,
    send,
    /** Runs shell lines that must succeed. `colonnade` is the CLI of the version that is running. */
    shell: (lines: string) =>
      started
        .shell(`colonnade() { '${process.execPath}' '${cli}' "$@"; }\n${PRELUDE}\n${lines}`)
        .catch(({ code, stderr }) => {
          throw Object.assign(new Error(`exit code ${code}: ${stderr}`), { code, lines });
        }),
  };
}
