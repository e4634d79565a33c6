// Writes the lists of operations, routes and commands from their folders.
import { writeFileSync } from 'node:fs';
import { GENERATED_LISTS } from './lists.ts';

for (const [file, render] of Object.entries(GENERATED_LISTS)) {
  writeFileSync(new URL(`../${file}`, import.meta.url), await render());
}
