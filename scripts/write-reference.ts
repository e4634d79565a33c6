// Writes the pages of docs/reference from the code.
import { mkdirSync, writeFileSync } from 'node:fs';
import { REFERENCE_PAGES } from './reference/pages.ts';

for (const [file, render] of Object.entries(REFERENCE_PAGES)) {
  const page = new URL(`../${file}`, import.meta.url);
  mkdirSync(new URL('.', page), { recursive: true });
  writeFileSync(page, render());
}
