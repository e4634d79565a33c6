#!/usr/bin/env node
// Starts the CLI. This file is plain JavaScript so that it runs on Node.js 18 and later, and it installs Node.js 26 if
// necessary. In a checkout (`npx . pillar list`), it first brings the bundles up to date.
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const bundle = fileURLToPath(new URL('../lib/colonnade.cjs', import.meta.url));
const isCheckout = existsSync(new URL('./bundle', import.meta.url));
const isStart = process.argv[2] === 'start';
const canRunDirectly = !isCheckout && !isStart && Number.parseInt(process.versions.node, 10) >= 26;
const { node, program, cache } = canRunDirectly
  ? { node: process.execPath, program: bundle, cache: undefined }
  : await (await import('./bootstrap/bundle.mjs')).ensureBundle();

if (isStart) {
  // Install the servers in the same cache, and let hooks find this Node.js.
  process.env.COLONNADE_CACHE = cache;
  process.env.PATH = `${path.dirname(node)}${path.delimiter}${process.env.PATH ?? ''}`;
}

if (!existsSync(program)) {
  console.error(
    'colonnade: this package was built without its bundles; pack or install it without --ignore-scripts',
  );
  process.exitCode = 2;
} else if (node === process.execPath && program === bundle) {
  // Watch the parent only if it is npm. A shell may exit and leave us running on purpose.
  if (isStart && process.env.npm_lifecycle_event) await import('./bootstrap/end-with-parent.mjs');
  process.argv[1] = bundle;
  createRequire(import.meta.url)(bundle);
} else {
  const { runProgram } = await import('./bootstrap/program.mjs');
  process.exitCode = await runProgram(node, program, process.argv.slice(2), process.env);
}
