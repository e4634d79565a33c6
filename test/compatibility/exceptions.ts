// The results of the last release that this version corrects. Empty this list when `LAST_RELEASE` changes.
import type { CompatibilityException } from './check-differences.ts';

const INBOX_LIMITS = 'Events that waited for a retry counted toward these limits, and so blocked all others.';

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
  ...['GET /limits', 'limits --json'].map((step) => ({
    step,
    differences: [/inboxBytes: changed/u, /unacknowledgedEvents: lost/u],
    wasWrongBecause: INBOX_LIMITS,
    nearestCase: 'GET /keys',
  })),
  {
    step: 'limits',
    differences: [
      /(?:lost|gained) "inboxBytes /u,
      /lost "unacknowledgedEvents /u,
      /gained "(?:eventDelayMs|failedPerInboxEvent|rejectingNakMs|rejectionChars|webhookRetries) /u,
      /gained "(?:bridgeSecrets|closedProposalMs|usedLookups) /u,
    ],
    wasWrongBecause: `${INBOX_LIMITS} The command lists every limit by name, so each new one adds a row.`,
    nearestCase: 'key list',
  },
  {
    step: 'changes --since 0 --once --json',
    differences: [/changed from \{"event":"ready"[^}]*\} to \[\{"event":"ready"[^}]*\},\{"event":"changed"/u],
    wasWrongBecause: 'On Node.js 26, the response ended after its first event, and so left out the changes.',
    nearestCase: 'history ntp --base --json',
  },
  {
    step: 'hooks list --json',
    differences: [/meaning: changed from .* whose policies or lookup secrets changed/u],
    wasWrongBecause: 'A minion that a hook had rejected was not refreshed, and so kept a rotated secret.',
    nearestCase: 'hooks list',
  },
  {
    step: 'status --timeout 60s --json',
    differences: [/services > abilities: lost/u],
    wasWrongBecause:
      'The manual never named this field. It told services what their older peers could do, which `version` now does.',
    nearestCase: 'status --timeout 60s',
  },
];
