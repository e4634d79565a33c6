// Prints this version's release notes: `node scripts/release-notes.ts URL`. Links will point into the sources at URL.
import { readFileSync } from 'node:fs';
import process from 'node:process';
import manifest from '../package.json' with { type: 'json' };
import { extractReleaseNotes } from './release/notes.ts';

const changelog = readFileSync(new URL('../CHANGELOG.md', import.meta.url), 'utf8');
console.log(extractReleaseNotes(changelog, manifest.version, process.argv[2] ?? ''));
