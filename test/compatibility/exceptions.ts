// The results of the last release that this version corrects. Empty this list when `LAST_RELEASE` changes.
import type { CompatibilityException } from './check-differences.ts';

export const EXCEPTIONS: readonly CompatibilityException[] = [
  ...['in a new folder', 'once more'].map((situation) => ({
    step: `deploy files for kubernetes, ${situation}`,
    differences: [
      /files: lost "out\/(?:gitops\/)?backup\.yaml"/u,
      /resources: lost "(?:ServiceAccount|Role|RoleBinding)\/backup"/u,
    ],
    wasWrongBecause:
      'The account could scale services down, but no backup used it, and the manual never named it.',
    nearestCase: `deploy files for hosts, ${situation}`,
  })),
  {
    step: 'GET /limits',
    differences: [/inboxBytes: changed/u, /unacknowledgedEvents: lost/u],
    wasWrongBecause: 'Events that waited for a retry counted toward these limits, and so blocked all others.',
    nearestCase: 'GET /keys',
  },
];
