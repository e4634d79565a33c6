import type { HookTimeouts } from './timeouts.ts';

export type HookEventDefinition = {
  /** When the hooks run. This completes the sentence "These hooks run ...". */
  when: string;
  /** The environment variables that the hooks receive, with their descriptions. */
  parameters: Readonly<Record<string, string>>;
  /** The timeouts for hooks that do not set their own. */
  timeouts: HookTimeouts;
  /** Whether a hook can prevent the action. */
  veto: boolean;
};

/** Hooks that run for each minion of a generation must be quick. */
const PER_NODE_TIMEOUTS: HookTimeouts = { warnMs: 2000, killMs: 20_000 };
const DEFAULT_TIMEOUTS: HookTimeouts = { warnMs: 30_000, killMs: 300_000 };

const NODE_VARS = {
  RUDDER_NODE_ID: "the minion's ID",
  RUDDER_NODE_HOSTNAME: "the minion's fully qualified host name, or its ID if no inventory has reported one",
  RUDDER_NODE_POLICY_SERVER_ID: "the ID of the minion's master",
  RUDDER_AGENT_TYPE: 'the agent type: `salt` unless the inventory says otherwise',
};

const SYSTEM_VARS = {
  RUDDER_NODE_OS_NAME: 'the operating system name; empty if unknown',
  RUDDER_NODE_OS_VERSION: 'the operating system version; empty if unknown',
  RUDDER_NODE_OS_SP: "the operating system's service pack; empty if unknown",
  RUDDER_NODE_OS_STRING: 'the full name of the operating system; empty if unknown',
  RUDDER_NODE_IPS: "the minion's IP addresses, separated by spaces",
};

const FOLDER_VARS = {
  RUDDER_POLICIES_DIRECTORY_CURRENT: "the folder with the minion's current policies",
  RUDDER_POLICIES_DIRECTORY_NEW: 'the folder with its new policies during a generation',
  RUDDER_POLICIES_DIRECTORY_ARCHIVE: 'the folder with its previous policies',
  RUDDER_NODE_ROLES: "the minion's roles, separated by commas",
};

const GENERATION_VARS = {
  RUDDER_GENERATION_DATETIME:
    "the generation's start time (ISO 8601 in UTC, with milliseconds), which is also its ID",
};

const GENERATION_END_VARS = {
  RUDDER_END_GENERATION_DATETIME: "the generation's end time, not counting these hooks",
};

const NODE_IDS_VARS = {
  RUDDER_NODE_IDS_PATH:
    'a file that sets the bash array RUDDER_NODE_IDS to the minions whose policies changed',
};

/**
 * Variables that Rudder doesn't have. They are needed because Rudder's node IDs don't include the master. Hooks for
 * failed generations get them too, since some minions may have been updated.
 */
const UPDATED_MINION_VARS = {
  COLONNADE_NODES_PATH:
    'a file with one `master/minion` line for each minion whose policies or lookup secrets changed; `#` starts a comment',
  COLONNADE_REFRESH_DIR:
    'a queue folder: copy such a file here to have the masters refresh the minions in it',
};

const NATIVE_EVENT_VARS = {
  COLONNADE_EVENT_ID: "the event's ID, which stays the same if the event is redelivered",
  COLONNADE_EVENT_TYPE: 'the event type, such as `colonnade.pillar.updated.v1`',
  COLONNADE_EVENT_SUBJECT: 'what the event is about, such as `/pillars/<pid>`',
  COLONNADE_EVENT_TIME: 'when the event happened (ISO 8601 in UTC, with milliseconds)',
  COLONNADE_EVENT_CLOCK: "the estate's clock, or 0 if the event is not a change to the estate",
  COLONNADE_EVENT_DATA: "the event data as JSON, which never includes a pillar's value",
};

function defineEvent(
  when: string,
  parameters: HookEventDefinition['parameters'],
  overrides: Partial<HookEventDefinition> = {},
): HookEventDefinition {
  return { when, parameters, timeouts: DEFAULT_TIMEOUTS, veto: false, ...overrides };
}

const EXTERNAL_EVENT_VARS = {
  COLONNADE_EVENT_ID:
    'the ID that the service gave the event, which stays the same if the event is redelivered',
  COLONNADE_EVENT_TYPE: 'the event type, such as `order.placed`',
  COLONNADE_EVENT_SERVICE: 'the service that published the event, such as `shop`',
  COLONNADE_EVENT_SOURCE:
    'the event source, such as `urn:colonnade:service:shop`; if the service set its own source, that follows a `#`',
  COLONNADE_EVENT_SUBJECT: 'what the event is about; empty if the service did not set a subject',
  COLONNADE_EVENT_TIME: 'when the event happened, according to the service',
  COLONNADE_EVENT_DATA: 'the event data as JSON with sorted keys; binary data is a base64 string',
  COLONNADE_EVENT_JSON:
    'the whole CloudEvent as subscribers receive it, including its content type and extensions',
};

/**
 * Every event that can have hooks, keyed by folder name. Rudder's events come first and keep their names, followed by
 * Colonnade's own.
 */
export const HOOK_EVENTS = {
  'node-inventory-received-accepted': defineEvent(
    'after an accepted minion sends an inventory and its facts are updated',
    { ...NODE_VARS, ...SYSTEM_VARS },
  ),
  'node-inventory-received-failed': defineEvent('after an unusable inventory is received', {
    RUDDER_INVENTORY_PATH:
      'a file with the text of the inventory; empty if it was too large or had an unsupported media type',
    COLONNADE_ERROR_MESSAGE: 'one line that explains why the inventory was rejected',
  }),
  'node-inventory-received-pending': defineEvent('after a pending minion sends an inventory', {
    ...NODE_VARS,
    ...SYSTEM_VARS,
  }),
  'node-post-acceptance': defineEvent('after a minion is accepted', NODE_VARS),
  'node-pre-deletion': defineEvent(
    'before a minion is deleted; an error prevents the deletion',
    { ...NODE_VARS, ...FOLDER_VARS },
    { veto: true },
  ),
  'node-post-deletion': defineEvent('after a minion is deleted', { ...NODE_VARS, ...FOLDER_VARS }),
  'policy-generation-pre-start': defineEvent(
    'before a generation reads the estate; an error stops the generation',
    GENERATION_VARS,
    { veto: true },
  ),
  'policy-generation-started': defineEvent(
    'when a generation starts; an error stops the generation',
    GENERATION_VARS,
    {
      veto: true,
    },
  ),
  'policy-generation-node-ready': defineEvent(
    "after a minion's new policies are written, but before they replace the old ones; an error keeps the old ones",
    {
      ...GENERATION_VARS,
      ...NODE_VARS,
      RUDDER_POLICIES_DIRECTORY_NEW: 'the folder with the new policies',
    },
    { timeouts: PER_NODE_TIMEOUTS, veto: true },
  ),
  'policy-generation-node-finished': defineEvent(
    "after a minion's new policies have replaced the old ones",
    {
      ...GENERATION_VARS,
      ...NODE_VARS,
      RUDDER_POLICIES_DIRECTORY_CURRENT: 'the folder with the new policies',
    },
    { timeouts: PER_NODE_TIMEOUTS },
  ),
  'policy-generation-finished': defineEvent('after a generation succeeds', {
    ...GENERATION_VARS,
    ...GENERATION_END_VARS,
    ...NODE_IDS_VARS,
    RUDDER_NUMBER_NODES_UPDATED: 'the number of minions whose policies changed',
    RUDDER_ROOT_POLICY_SERVER_UPDATED: '0 if the root policy server was updated, otherwise 1',
    ...UPDATED_MINION_VARS,
  }),
  'policy-generation-failed': defineEvent('after a generation fails for some or all minions', {
    ...GENERATION_VARS,
    ...GENERATION_END_VARS,
    ...NODE_IDS_VARS,
    RUDDER_ERROR_MESSAGE_PATH: 'a file with the full error message',
    ...UPDATED_MINION_VARS,
  }),
  'pillar-changed': defineEvent(
    'after a pillar is created, changed or deleted, or after an import changes pillars',
    NATIVE_EVENT_VARS,
  ),
  'review-changed': defineEvent(
    'after a proposal is created, approved, applied or closed, after an emergency write, or after a protection changes',
    NATIVE_EVENT_VARS,
  ),
  'key-changed': defineEvent(
    'after a key version is created, activated, retired, barred, destroyed, restored or erased',
    NATIVE_EVENT_VARS,
  ),
  'tls-rotated': defineEvent('after TLS certificates are rotated, or a rotation fails', NATIVE_EVENT_VARS),
  'external-event': defineEvent('after an outside service publishes an event', EXTERNAL_EVENT_VARS),
  'audit-alert': defineEvent('after the audit log raises an alert', NATIVE_EVENT_VARS),
} satisfies Readonly<Record<string, HookEventDefinition>>;

export type HookEventName = keyof typeof HOOK_EVENTS;
export const HOOK_EVENT_NAMES = Object.keys(HOOK_EVENTS) as HookEventName[];
