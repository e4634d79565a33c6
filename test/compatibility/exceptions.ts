// The results of the last release that this version corrects. Empty this list when `LAST_RELEASE` changes.
import type { CompatibilityException } from './check-differences.ts';

export const EXCEPTIONS: readonly CompatibilityException[] = [
  {
    step: 'health --json, with a library among the hooks',
    differences: [
      /problems: lost .*common\.sh is skipped/u,
      /parts > state: changed from "warning" to "working"/u,
    ],
    wasWrongBecause:
      'A file that a working hook sources is not a skipped hook, so a healthy installation failed the documented health test.',
  },
];
