// npm runs this before packing the repository, including when it installs from git, and with --clean after `npm pack`.
import { execFileSync } from 'node:child_process';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { ensureBundle } from './bootstrap/bundle.mjs';

const { node } = await ensureBundle();
// This changes a tracked file, so it must not follow an ordinary `npm install`. npm sets the second variable only in
// the temporary clone that it packs for a git URL.
if (
  process.env.npm_command === 'pack' ||
  process.env._PACOTE_NO_PREPARE_ ||
  process.argv.includes('--clean')
) {
  const script = fileURLToPath(new URL('pack-salt-pillar.ts', import.meta.url));
  execFileSync(node, [script, ...process.argv.slice(2)], { stdio: 'inherit' });
}
