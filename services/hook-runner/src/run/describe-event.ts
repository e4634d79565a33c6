import { HOOK_EVENTS, type HookEventName } from './hook-events.ts';

const AFTER_EVERY_UPDATE = [
  'If some minions fail, `policy-generation-failed` runs instead of `policy-generation-finished`, although the others have new policies. Put a hook for every update into both folders.',
  '`50-salt-refresh-pillar` is switched on. It makes Salt refresh the pillars of the updated minions, and needs the engine `colonnade` on the master.',
];

/** What the author of a hook must know beyond the variables, a paragraph each. */
const NOTES: Partial<Record<HookEventName, readonly string[]>> = {
  'node-inventory-received-failed': [
    'An inventory that is not JSON counts too. Only inventories of callers who may write minions of the whole estate are reported, 60 a minute for each caller. The newest 1,000 files are kept, for `HOOKS_HISTORY_DAYS`.',
  ],
  'node-pre-deletion': [
    'After 60 seconds the deletion gets 503. Asking again at once waits for the same run.',
  ],
  'policy-generation-finished': AFTER_EVERY_UPDATE,
  'policy-generation-failed': AFTER_EVERY_UPDATE,
  'review-changed': [
    'The subject is `/proposals/ID` or `/protections/NAME`. The types `proposal.created`, `.approved`, `.applied`, `.closed` and `.overridden` have the data `id`, `author`, `by`, `reason` and `protections`. `protection.changed` has `id` and `is_deleted`.',
  ],
  'key-changed': [
    'The subject is `/keys/pillars` or `/keys/identity`. The types `rotated`, `activated`, `retired`, `destroyed`, `undestroyed` and `erased` have the data `key`, `version`, `kid`, `active_from` and `erase_after`. `barred` and `unbarred` follow a change of `min-version`, and have `key`, `min_version` and `before`.',
    'While NATS refuses events, crypto-kms keeps them and sends them later.',
  ],
  'tls-rotated': [
    'The subject is the name of the IngressTLS. `colonnade.tls.secrets_synced.v1` means that a certificate reached its namespaces, `node_rotated` that an API server has the new CA. The other types are `rollout_stopped`, `source_refused`, `expires_soon` and `recovered`.',
  ],
  'external-event': [
    'Colonnade checks the service. Everything else is what the service sent: quote it, and check service and type before you act on it.',
    'If a hook fails, it runs again for the same event. Hooks that succeeded do not run again.',
  ],
  'audit-alert': [
    'The subject is `/audit/file` or `/audit/webhook`. The data has `alert`, `backend` and `details`. The same alert comes at most once in two minutes.',
    '`backlog`: the waiting records reach 70 % of their limit. `backend_failing`: the backend accepts nothing. `gap`: the backend will never have some records. `gap_refused`: records that the file lacks are gone from NATS; see `AUDIT_LOG_ACCEPT_GAP_TO`.',
  ],
};

/** Markdown without a heading: when the hooks of an event run, their variables and their time limits. */
export function describeEvent(name: HookEventName): string {
  const { when, parameters, timeouts } = HOOK_EVENTS[name];
  const rows = Object.entries(parameters).map(([variable, meaning]) => `| \`${variable}\` | ${meaning} |`);
  return [
    `These hooks run ${when}.`,
    ['| variable | meaning |', '| --- | --- |', ...rows].join('\n'),
    ...(NOTES[name] ?? []),
    `Unless a hook sets its own limits, the log warns after ${timeouts.warnMs / 1000} s, and the hook is killed after ${timeouts.killMs / 1000} s.`,
  ].join('\n\n');
}
