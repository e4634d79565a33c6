import { HOOK_EVENTS, type HookEventName } from './hook-events.ts';

const AFTER_EVERY_UPDATE = [
  'If any minion fails, `policy-generation-failed` runs instead of `policy-generation-finished`, even though the other minions have new policies. To run a hook after every update, put it in both folders.',
  '`50-salt-refresh-pillar` is enabled by default. It tells Salt to refresh the pillars of the updated minions, and needs the `colonnade` engine on the master.',
];

/** Extra paragraphs for hook authors, shown after the table of variables. */
export const HOOK_EVENT_NOTES: Partial<Record<HookEventName, readonly string[]>> = {
  'node-inventory-received-failed': [
    'This includes inventories that are not valid JSON. Failures are reported only for callers that may send inventories for the whole estate, and for an inventory token if the text is JSON that names its master. Each caller is limited to 60 reports per minute. The newest 1,000 files are kept for `HOOKS_HISTORY_DAYS`.',
  ],
  'node-pre-deletion': [
    'If the hooks take more than 60 seconds, the deletion fails with 503. Repeating the request right away waits for the same run.',
  ],
  'policy-generation-finished': AFTER_EVERY_UPDATE,
  'policy-generation-failed': AFTER_EVERY_UPDATE,
  'review-changed': [
    'The subject is `/proposals/ID` or `/protections/NAME`. For the types `proposal.created`, `.approved`, `.applied`, `.closed` and `.overridden`, the data has `id`, `author`, `by`, `reason` and `protections`. For `protection.changed`, it has `id` and `is_deleted`.',
  ],
  'key-changed': [
    'The subject is `/keys/pillars` or `/keys/identity`. For the types `rotated`, `activated`, `retired`, `destroyed`, `undestroyed` and `erased`, the data has `key`, `version`, `kid`, `active_from` and `erase_after`. The types `barred` and `unbarred` are sent when `min-version` changes, and their data has `key`, `min_version` and `before`.',
    'If NATS is not accepting events, crypto-kms keeps them and sends them later.',
  ],
  'tls-rotated': [
    'The subject is the name of the IngressTLS. `colonnade.tls.secrets_synced.v1` means that a certificate has reached its namespaces, and `node_rotated` means that an API server has the new CA. The other types are `rollout_stopped`, `source_refused`, `expires_soon` and `recovered`.',
  ],
  'external-event': [
    'Colonnade verifies which service published the event, but everything else comes from that service unchecked. Quote the variables, and check the service and the type before you act on an event.',
    'If a hook fails, it runs again for the same event. Hooks that succeeded do not run again.',
  ],
  'audit-alert': [
    'The subject is `/audit/file` or `/audit/webhook`. The data has `alert`, `backend` and `details`. The same alert is sent at most once every two minutes.',
    '`backlog` means that the waiting records have reached 70% of their limit. `backend_failing` means that the backend is not accepting records, and `gap` that it will never receive some of them. `gap_refused` means that records missing from the file are no longer in NATS; see `AUDIT_LOG_ACCEPT_GAP_TO`.',
  ],
};

/**
 * Returns Markdown, without a heading, that describes when an event's hooks run, their variables and their timeouts.
 */
export function describeHookEvent(name: HookEventName): string {
  const { when, parameters, timeouts } = HOOK_EVENTS[name];
  const rows = Object.entries(parameters).map(([variable, meaning]) => `| \`${variable}\` | ${meaning} |`);
  return [
    `These hooks run ${when}.`,
    ['| variable | meaning |', '| --- | --- |', ...rows].join('\n'),
    ...(HOOK_EVENT_NOTES[name] ?? []),
    `Unless a hook sets its own timeouts, a warning is logged after ${timeouts.warnMs / 1000} s, and the hook is killed after ${timeouts.killMs / 1000} s.`,
  ].join('\n\n');
}
