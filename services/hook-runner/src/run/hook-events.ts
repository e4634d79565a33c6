import type { Timeouts } from './timeouts.ts';

/** An event that has hooks: the name of its folder, and what its hooks are told. */
export type HookEvent = {
  /** What has happened, or is about to. */
  when: string;
  /** The parameters its hooks get, each a variable of the environment. */
  parameters: Readonly<Record<string, string>>;
  /** How long its hooks may take, for those that state nothing. */
  timeouts: Timeouts;
  /** Whether its hooks can stop what is about to happen. */
  veto: boolean;
};

/** Hooks that run for each minion of a generation must be quick. */
const PER_NODE: Timeouts = { warnMs: 2000, killMs: 20_000 };
const OTHER: Timeouts = { warnMs: 30_000, killMs: 300_000 };

const NODE = {
  RUDDER_NODE_ID: 'id of the minion',
  RUDDER_NODE_HOSTNAME: 'its fully qualified host name; its id if no inventory has one',
  RUDDER_NODE_POLICY_SERVER_ID: 'id of its master',
  RUDDER_AGENT_TYPE: 'kind of its agent: `salt` unless its inventory says otherwise',
};

const SYSTEM = {
  RUDDER_NODE_OS_NAME: 'name of its operating system; empty when unknown',
  RUDDER_NODE_OS_VERSION: 'version of its operating system; empty when unknown',
  RUDDER_NODE_OS_SP: 'service pack of its operating system; empty when unknown',
  RUDDER_NODE_OS_STRING: 'long name of its operating system; empty when unknown',
  RUDDER_NODE_IPS: 'its addresses, separated by blanks',
};

const FOLDERS = {
  RUDDER_POLICIES_DIRECTORY_CURRENT: 'folder of its policies',
  RUDDER_POLICIES_DIRECTORY_NEW: 'folder of its next policies, during a generation',
  RUDDER_POLICIES_DIRECTORY_ARCHIVE: 'folder of its previous policies',
  RUDDER_NODE_ROLES: 'its roles, separated by commas',
};

const GENERATION = {
  RUDDER_GENERATION_DATETIME:
    'when the generation began, ISO 8601 in UTC with milliseconds; also the name of the generation',
};

const GENERATION_END = {
  RUDDER_END_GENERATION_DATETIME: 'when it ended, without the time of these hooks',
};

const NODE_IDS = {
  RUDDER_NODE_IDS_PATH: 'file that sets the bash array RUDDER_NODE_IDS: the minions whose policies changed',
};

/** Beside what Rudder gives: its ids do not say whose minion it is, and a failed generation has updated some too. */
const UPDATED = {
  COLONNADE_NODES_PATH:
    'file with a line `master/minion` for each minion whose policies changed; `#` begins a comment',
  COLONNADE_REFRESH_DIR: 'folder for such files; their masters are told to refresh these minions',
};

const OWN = {
  COLONNADE_EVENT_ID: 'id of the event: the same each time it is delivered',
  COLONNADE_EVENT_TYPE: 'its type, such as `colonnade.pillar.updated.v1`',
  COLONNADE_EVENT_SUBJECT: 'what it is about, such as `/pillars/<pid>`',
  COLONNADE_EVENT_TIME: 'when it happened, ISO 8601 in UTC with milliseconds',
  COLONNADE_EVENT_CLOCK: 'clock of the estate; 0 for an event that is not a change of the estate',
  COLONNADE_EVENT_DATA: 'its data as JSON; never the value of a pillar',
};

function event(when: string, parameters: HookEvent['parameters'], more: Partial<HookEvent> = {}): HookEvent {
  return { when, parameters, timeouts: OTHER, veto: false, ...more };
}

const OUTSIDE = {
  COLONNADE_EVENT_ID: 'id of the event, as its service gave it: the same each time it is delivered',
  COLONNADE_EVENT_TYPE: 'its type, such as `order.placed`',
  COLONNADE_EVENT_SERVICE: 'the service that published it, such as `shop`',
  COLONNADE_EVENT_SOURCE:
    'its source, such as `urn:colonnade:service:shop`; a source that the service gave follows after `#`',
  COLONNADE_EVENT_SUBJECT: 'what it is about; empty when its service did not say',
  COLONNADE_EVENT_TIME: 'when it happened, as its service says',
  COLONNADE_EVENT_DATA: 'its data as JSON with sorted keys; bytes are a text in base64',
  COLONNADE_EVENT_JSON: 'the whole CloudEvent as subscribers get it, with its content type and extensions',
};

/** Every event that has hooks, under the name of its folder: those of Rudder under its names, then our own. */
export const HOOK_EVENTS = {
  'node-inventory-received-accepted': event(
    'after the inventory of an accepted minion was received and its facts were updated',
    { ...NODE, ...SYSTEM },
  ),
  'node-inventory-received-failed': event('after an inventory was received that could not be used', {
    RUDDER_INVENTORY_PATH:
      'file with that inventory, as text; empty when it was too large or of a foreign media type',
    COLONNADE_ERROR_MESSAGE: 'why it could not be used, in one line',
  }),
  'node-inventory-received-pending': event('after the inventory of a pending minion was received', {
    ...NODE,
    ...SYSTEM,
  }),
  'node-post-acceptance': event('after a minion was accepted', NODE),
  'node-pre-deletion': event(
    'before a minion is deleted; an error prevents the deletion',
    { ...NODE, ...FOLDERS },
    { veto: true },
  ),
  'node-post-deletion': event('after a minion was deleted', { ...NODE, ...FOLDERS }),
  'policy-generation-pre-start': event(
    'before a generation looks at the estate; an error stops it',
    GENERATION,
    { veto: true },
  ),
  'policy-generation-started': event('when a generation begins; an error stops it', GENERATION, {
    veto: true,
  }),
  'policy-generation-node-ready': event(
    'after the policies of a minion were written, before they replace the old ones; an error keeps the old ones',
    {
      ...GENERATION,
      ...NODE,
      RUDDER_POLICIES_DIRECTORY_NEW: 'folder of the new policies',
    },
    { timeouts: PER_NODE, veto: true },
  ),
  'policy-generation-node-finished': event(
    'after the new policies of a minion have replaced the old ones',
    {
      ...GENERATION,
      ...NODE,
      RUDDER_POLICIES_DIRECTORY_CURRENT: 'folder of the new policies',
    },
    { timeouts: PER_NODE },
  ),
  'policy-generation-finished': event('after a generation has succeeded', {
    ...GENERATION,
    ...GENERATION_END,
    ...NODE_IDS,
    RUDDER_NUMBER_NODES_UPDATED: 'number of these minions',
    RUDDER_ROOT_POLICY_SERVER_UPDATED: '0 if the root policy server is among them, else 1',
    ...UPDATED,
  }),
  'policy-generation-failed': event('after a generation has failed, for all minions or for some', {
    ...GENERATION,
    ...GENERATION_END,
    ...NODE_IDS,
    RUDDER_ERROR_MESSAGE_PATH: 'file with the whole message',
    ...UPDATED,
  }),
  'pillar-changed': event('after a pillar was created, changed or deleted, or an import changed many', OWN),
  'review-changed': event(
    'after a proposal was created, approved, applied or closed, somebody wrote in an emergency, or a protection changed',
    OWN,
  ),
  'key-changed': event(
    'after a version of a key was created, activated, retired, barred, destroyed, restored or erased',
    OWN,
  ),
  'tls-rotated': event('after TLS material was rotated, or its rotation failed', OWN),
  'external-event': event('after an outside service published an event', OUTSIDE),
  'audit-alert': event('after the audit raised an alert', OWN),
} satisfies Readonly<Record<string, HookEvent>>;

export type HookEventName = keyof typeof HOOK_EVENTS;
export const HOOK_EVENT_NAMES = Object.keys(HOOK_EVENTS) as HookEventName[];
