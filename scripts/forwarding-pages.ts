// npm packs only what is in the checkout, so this writes the forwarding pages there. With --clean, it removes them.
import { existsSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { buildDocsForwardingPages, writeDocsForwardingPages } from '../packages/deploy/src/moved-pages.ts';

const root = path.dirname(import.meta.dirname);

function removeForwardingPages(): void {
  for (const page of buildDocsForwardingPages().keys()) {
    const folder = path.join(root, path.dirname(page));
    rmSync(path.join(root, page), { force: true });
    if (existsSync(folder) && readdirSync(folder).length === 0) rmdirSync(folder);
  }
}

if (process.argv.includes('--clean')) removeForwardingPages();
else writeDocsForwardingPages(root);
