import { acceptAuditGap } from './audit-gap.ts';
import type { Installation, Layout, Part } from './installation.ts';
import type { Masters } from './pillars.ts';
import type { Storage } from './storage.ts';
import { spoolEvent } from './tls-spool.ts';

/** The data that replaces the real data in a place. An outdated copy predates the last key rotation. */
export type Fault = 'empty' | 'foreign' | 'outdated';

export type Expectation = {
  /** The message that the operator must get, from `health` or from a service that refuses to start. */
  message?: RegExp;
  /** The warning that `health` must give instead, until the real data is back. */
  warning?: RegExp;
  /** The line that a restarted part must log instead. */
  logLine?: RegExp;
  /** The masters that must keep getting pillars. */
  keepsPillars?: Masters;
  /** Whether the row also runs outside the soak run. */
  isInShortForm?: true;
};

export type Place = Storage & {
  name: string;
  /** The parts that are stopped while the data is exchanged, in the order in which they start. */
  parts: readonly Part[];
  /** Defaults to both. */
  layout?: Layout;
  faults: Partial<Record<Fault, Expectation>>;
  /** Any restart of the exchange can repeat the events since an inbox last stored its position. */
  mayRepeatEvents?: true;
  /** Leaves work waiting in the place, and returns a function that asserts that it gets done. */
  leaveWork?(installation: Installation): Promise<() => Promise<void>>;
  /** Takes the steps that remain once the real data is back. */
  followAdvice?(installation: Installation): Promise<void>;
};

export const toStreamPattern = (name: string) => `nats/jetstream/jetstream/*/streams/${name}`;

const WRONG_STORE = /The store is empty or belongs to another.* [0-9a-f]{32}.*real store back.*START_OVER=/u;
const WRONG_KEYRING = /The keyring is lost, outdated or .*because.*real keyring back.*START_OVER=/u;
const WRONG_STREAMS = /The streams belong to another.* [0-9a-f]{32}.* [0-9a-f]{32}.*START_OVER=/u;
const WRONG_INBOX = /INBOX_shop belongs to the installation [0-9a-f]{32}/u;
const WRONG_HOOKS = /hook-runner's folder belongs to another.* [0-9a-f]{32}.*real folder back/u;

export const PLACES: readonly Place[] = [
  {
    name: 'the keyring folder',
    layout: 'folders',
    files: ['kms'],
    parts: ['kms'],
    faults: {
      empty: { message: WRONG_KEYRING, isInShortForm: true },
      foreign: { message: WRONG_KEYRING, isInShortForm: true },
      outdated: { message: WRONG_KEYRING, isInShortForm: true },
    },
  },
  {
    name: 'the keys within the keyring folder',
    layout: 'folders',
    files: ['kms/keyring'],
    parts: ['kms'],
    faults: { empty: { message: WRONG_KEYRING }, foreign: { message: WRONG_KEYRING } },
  },
  {
    name: 'the store',
    files: ['estate'],
    hasDatabase: true,
    parts: ['api', 'merger'],
    faults: {
      empty: { message: WRONG_STORE, isInShortForm: true },
      foreign: { message: WRONG_STORE, isInShortForm: true },
    },
  },
  {
    name: 'the volume with the store and the keyring',
    layout: 'folders',
    files: ['estate', 'kms'],
    parts: ['kms', 'api', 'merger'],
    faults: { empty: { message: WRONG_STORE }, foreign: { message: WRONG_STREAMS } },
  },
  {
    name: 'the keyring stream',
    layout: 'streams',
    files: [toStreamPattern('KMS_STATE')],
    parts: ['nats', 'kms'],
    faults: {
      empty: { message: /KMS_STATE.*to-stream/su },
      foreign: { message: /KMS_STATE was rolled back or replaced/u },
      outdated: { message: /KMS_STATE was rolled back or replaced/u },
    },
  },
  {
    name: 'the local copy of the keyring stream',
    layout: 'streams',
    files: ['kms'],
    parts: ['kms'],
    faults: {
      empty: { keepsPillars: 'all' },
      foreign: { message: /move that file aside/u },
      outdated: { keepsPillars: 'all' },
    },
  },
  {
    name: 'the keyring stream with its local copy',
    layout: 'streams',
    files: [toStreamPattern('KMS_STATE'), 'kms'],
    parts: ['nats', 'kms'],
    faults: {
      empty: { message: /KMS_STATE.*to-stream/su },
      foreign: { message: WRONG_KEYRING },
      outdated: { message: WRONG_KEYRING },
    },
  },
  {
    name: 'the exchange with the inboxes',
    files: ['exchange/jetstream/jetstream'],
    parts: ['exchange'],
    mayRepeatEvents: true,
    faults: {
      empty: { keepsPillars: 'all', warning: /exchange has lost the inbox.*shop.*real data back/u },
      foreign: { keepsPillars: 'all', message: WRONG_INBOX },
    },
  },
  {
    name: 'NATS with the events, audit records, shared files, task states and used grants',
    files: [
      'EVENTS{,_EXTERNAL,_DEAD}',
      'AUDIT{,_DEAD,_ANCHORS}',
      'SHARED_FILES',
      'KV_colonnade-tasks',
      'KMS_USED',
    ].map(toStreamPattern),
    parts: ['nats', 'sink'],
    faults: {
      empty: { keepsPillars: 'all', message: /removed from EVENTS_EXTERNAL/u },
      foreign: { keepsPillars: 'all', message: WRONG_STREAMS },
    },
  },
  {
    name: "hook-runner's folder",
    layout: 'folders',
    files: ['hooks'],
    parts: ['hooks'],
    faults: {
      empty: { keepsPillars: 'all' },
      foreign: { keepsPillars: 'live', message: WRONG_HOOKS },
    },
  },
  {
    name: "hook-runner's folder",
    layout: 'streams',
    files: ['hooks'],
    parts: ['hooks'],
    faults: { empty: { keepsPillars: 'all' }, foreign: { keepsPillars: 'live', message: WRONG_HOOKS } },
  },
  {
    name: "hook-runner's folder with its copy in NATS",
    layout: 'streams',
    files: ['hooks', toStreamPattern('HOOK_HISTORY')],
    parts: ['nats', 'hooks'],
    faults: {
      empty: { keepsPillars: 'all' },
      foreign: { keepsPillars: 'live', message: WRONG_HOOKS },
    },
  },
  {
    name: 'the audit log',
    files: ['audit'],
    parts: ['sink'],
    faults: {
      empty: { keepsPillars: 'all', message: /audit records dropped/u },
      foreign: { keepsPillars: 'all', logLine: /belongs to the installation/u },
    },
    followAdvice: acceptAuditGap,
  },
  {
    // A spool is normally empty and has no ID, so there is nothing to report.
    name: "tls-rotator's spool",
    files: ['tls-spool'],
    parts: [],
    faults: { empty: { keepsPillars: 'all' }, foreign: { keepsPillars: 'all' } },
    leaveWork: spoolEvent,
  },
  {
    // Redis writes only its users to disk, so any restart empties the rest.
    name: 'Redis',
    files: ['redis/users.acl'],
    parts: ['redis'],
    faults: {
      outdated: { keepsPillars: 'all' },
      foreign: { message: /Redis refuses the password of the master/u },
    },
  },
];
