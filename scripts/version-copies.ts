// Examples and manifests can't import the version, so `npm run generate` copies it into them from package.json.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';

const FILES = [
  'README.md',
  'Dockerfile',
  'docs/**/*.md',
  'infra/kubernetes/**/*.yaml',
  'infra/salt/pyproject.toml',
  'infra/salt/colonnade_salt/lib/setup_checks.py',
];

/** The text that precedes a copy. Anywhere else, a version refers to that particular release, and stays. */
const PREFIXES = [
  /\bcolonnade[-:]/u,
  /\bcolonnade, newTag: /u,
  /^MODULE_VERSION = "/u,
  /^name = "colonnade-salt"\nversion = "/u,
  /^\$ colonnade --version\n/u,
  /^(?:audit-sink|crypto-kms|hook-runner|pillar-api|pillar-merger|tls-rotator) {2,}/u,
];
/** A prerelease such as `1.0.0-rc.1` ends before a file's extension. */
const VERSION_NUMBER = /\d+\.\d+\.\d+(?:-\w+(?:\.\d+)*)?/u;
const VERSION_COPY = new RegExp(
  `(${PREFIXES.map(({ source }) => source).join('|')})${VERSION_NUMBER.source}`,
  'gmu',
);

export function replaceVersion(text: string, version: string): string {
  return text.replace(VERSION_COPY, (_, prefix: string) => prefix + version);
}

/** Maps each file that has a copy to a function that returns its updated text. */
export function findVersionCopies(root: string, version: string): Record<string, () => string> {
  const copies: Record<string, () => string> = {};
  for (const file of globSync(FILES, { cwd: root })) {
    const text = readFileSync(path.join(root, file), 'utf8');
    if (text.match(VERSION_COPY)) copies[file] = () => replaceVersion(text, version);
  }
  return copies;
}
