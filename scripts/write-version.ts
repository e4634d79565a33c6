// Writes the version of package.json into the examples and manifests that repeat it.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import manifest from '../package.json' with { type: 'json' };
import { findVersionCopies } from './version-copies.ts';

const root = path.dirname(import.meta.dirname);
for (const [file, render] of Object.entries(findVersionCopies(root, manifest.version))) {
  writeFileSync(path.join(root, file), render());
}
