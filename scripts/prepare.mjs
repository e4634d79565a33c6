// npm runs this before it packs the repository, also for an installation from git.
import { ensureBundle } from './bootstrap/bundle.mjs';

await ensureBundle();
