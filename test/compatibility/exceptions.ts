// The results of the last release that this version corrects. Empty this list when `LAST_RELEASE` changes.
import type { CompatibilityException } from './check-differences.ts';

export const EXCEPTIONS: readonly CompatibilityException[] = [];
