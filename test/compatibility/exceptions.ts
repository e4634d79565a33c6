// The results of the last release that this version corrects. Empty this list when `LAST_RELEASE` changes.
import type { Exception } from './judge.ts';

export const EXCEPTIONS: readonly Exception[] = [];
