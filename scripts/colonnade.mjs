#!/usr/bin/env node
// Starts the command: plain JavaScript for Node.js 18 and later.
// The npm package has only the bundle. A checkout (`npx . pillar list`) brings the bundle up to date first.
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const bundle = fileURLToPath(new URL('../.colonnade/cli/colonnade.cjs', import.meta.url));
const isCheckout = existsSync(new URL('./bootstrap', import.meta.url));
const { node, program } = isCheckout
  ? await (await import('./bootstrap/bundle.mjs')).ensureBundle()
  : { node: process.execPath, program: bundle };

if (!existsSync(program)) {
  console.error(
    'colonnade: this package was made without its bundle; pack or install it without --ignore-scripts',
  );
  process.exitCode = 2;
} else if (node === process.execPath && program === bundle) {
  process.argv[1] = bundle;
  createRequire(import.meta.url)(bundle);
} else {
  const { runProgram } = await import('./bootstrap/program.mjs');
  process.exitCode = await runProgram(node, program, process.argv.slice(2), process.env);
}
