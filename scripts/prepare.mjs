// npm runs this before packing the repository, including when it installs from git.
import { ensureBundle } from './bootstrap/bundle.mjs';

await ensureBundle();
