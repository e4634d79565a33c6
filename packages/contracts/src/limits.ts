import { DAY_MS } from './time.ts';

/**
 * All of Colonnade's limits. They depend on each other: an encrypted value must fit in a request, and an audit record
 * with the request and response must fit in one NATS message (limits.test.ts checks the sums). docs/reference/limits.md
 * shows each name with its comment. A `Bytes` or `Ms` suffix gives the unit.
 */
export const LIMITS = {
  /** One pillar value, as canonical JSON. */
  valueBytes: 256 * 1024,
  /** Nesting depth of a pillar value. */
  valueDepth: 32,
  /** Length of a chain of references. */
  referenceChain: 32,
  /** Data that references add to the pillar of one minion. */
  referenceBytes: 1024 * 1024,
  /** Nesting depth of any message. */
  messageDepth: 48,
  /** A pillar name, in UTF-8. */
  nameBytes: 255,
  /** An ID of a minion, collection, template or task, a user name, or an environment name, in UTF-8. */
  idBytes: 128,
  /** The whole `pillarenv` of a request. */
  pillarenvBytes: 4096,
  /** Environments in one `pillarenv`. */
  envsPerRequest: 64,
  /** Depth of the collection tree. */
  collectionDepth: 32,
  /** Collections that a minion is in, explicitly or by rule, without their ancestors. */
  collectionsPerMinion: 64,
  /** Environments listed for one master. */
  envsPerMaster: 64,
  /** A file shared between minions. */
  sharedFileBytes: 50 * 1024 * 1024,
  /** One piece of a shared file. */
  sharedFilePieceBytes: 256 * 1024,
  /** Files that one minion shares. */
  sharedFilesPerMinion: 1000,
  /** All files that one minion shares. */
  sharedFilesPerMinionBytes: 100 * 1024 * 1024,
  /** The `ttl` of a shared file. */
  sharedFileLifeMs: 30 * DAY_MS,
  /** The age of a minion's signature on a request for a shared file. */
  sharedFileSignatureMs: 300_000,
  /** Minions per task. */
  minionsPerTask: 500,
  /** Collections per task. */
  collectionsPerTask: 64,
  /** Pillars in one request for a task or for defaults. */
  pillarsPerTask: 200,
  /** The JSON Schema of a pillar, a template or an event type. */
  schemaBytes: 128 * 1024,
  /** Pillar schemas in the estate. */
  pillarSchemas: 1000,
  /** Valid tokens per master. */
  tokensPerMaster: 16,
  /** Scoped roles per API token. */
  scopedRoles: 16,
  /** Entries in each list of a scope. */
  scopeEntries: 64,
  /** Characters in a token from an OpenID Connect issuer. */
  oidcTokenChars: 12_288,
  /** Characters in a group name. */
  oidcGroupChars: 512,
  /** Entries in `OIDC_ROLES_FILE`. */
  oidcGroupRoles: 1000,
  /** Age of the ID token with which a person signs in. */
  idTokenAgeMs: 600_000,
  /** Sign-in requests per minute from one address, per process. */
  signInsPerMinute: 120,
  /** Concurrent sign-ins per person, CI rule or API token. */
  signInsPerName: 100,
  /** Unexpired sign-ins per person, including those that were signed out. */
  signInsKeptPerName: 300,
  /** Sign-ins stored in crypto-kms. A person's sign-in counts until it expires, even if they sign out. */
  signIns: 3000,
  /** Lifetime of the sign-in that the console gets in exchange for an API token. */
  tradedSignInMs: 8 * 3_600_000,
  /** Pillars that a workload gets in one response. */
  ownPillarsBytes: 8 * 1024 * 1024,
  /** Characters in a workload's token. */
  workloadTokenChars: 4096,
  /** Open `GET /changes` streams per pillar-api process. */
  changeStreams: 256,
  /** Open `GET /changes` streams per caller. */
  changeStreamsPerCaller: 8,
  /** Data buffered for a slow reader of `GET /changes`. Beyond this, the stream is closed. */
  changeBacklogBytes: 1024 * 1024,
  /** The body of an HTTP request. */
  httpBodyBytes: 512 * 1024,
  /** Minions whose last request one merger has not yet reported to pillar-api. Further ones are counted as dropped. */
  unsentOutcomes: 100_000,
  /** Lookups in one minion's record of use. A minion that reaches this counts as using every secret in its scopes. */
  usedLookups: 1000,
  /** Rows in one page of a list. */
  pageRows: 500,
  /** Recipes with `per: minion` that a change may give one minion. */
  recipesPerMinion: 1000,
  /** Pillars moved or restored in one transaction. */
  batchPillars: 200,
  /** Total size of the values moved or restored in one transaction. */
  batchBytes: 1024 * 1024,
  /** Changes in one preview. */
  previewChanges: 200,
  /** No longer limits history. Kept for scripts that read it. */
  scopeVersions: 20_000,
  /** Lifetime of the sign-in link that `npm start` prints. */
  consoleCodeMs: 3_600_000,
  /** Concurrent audit log searches per audit-sink. */
  auditSearches: 8,
  /** Time that an audit log search spends on one page. */
  auditSearchMs: 1000,
  /** Time that a search waits for an audit log to take the records that are still in the stream. */
  auditCatchUpMs: 1500,
  /** Time that a search waits for one of a cluster's audit logs before it also tries the other. */
  auditSilenceMs: 2000,
  /** Characters in each string of an audit log search result. */
  auditSearchChars: 256,
  /** Recent runs per veto event that `colonnade health` checks for a hook that could not run. */
  healthHookRuns: 50,
  /** Differences shown between two values. */
  diffChanges: 1000,
  /** Size of the differences shown between two values. */
  diffBytes: 1024 * 1024,
  /** Number of minions at which a master stops registering new ones automatically. `MINIONS_PER_MASTER` changes it. */
  minionsPerMaster: 10_000,
  /** Unregistered minions per master whose failed requests `health` remembers. */
  refusedNames: 20,
  /** New minions per master per minute. Unless `MINIONS_PER_MINUTE` changes it, a burst may fill the master. */
  minionsPerMinute: 600,
  /** Items in one request to crypto-kms. */
  kmsBatchItems: 500,
  /** One crypto-kms request or response. */
  kmsBatchBytes: 3 * 1024 * 1024,
  /** Minions in one request to compile pillars. */
  compileMinions: 64,
  /** Compiled pillars in one response from a merger. A larger pillar is sent alone. */
  compileBytes: 1024 * 1024,
  /** The compiled pillar of one minion. */
  compilePillarBytes: 3584 * 1024,
  /** Minions in one entry of a master's refresh stream. */
  refreshMinions: 500,
  /** Entries kept in a master's refresh stream. */
  refreshEntries: 1000,
  /** Minions in each of a generation's lists of updated and failed minions. */
  generationMinions: 5000,
  /** Size of each of a generation's lists of updated and failed minions. */
  generationListBytes: 1536 * 1024,
  /** One string in an inventory. */
  inventoryTextBytes: 1024,
  /** Addresses or roles in an inventory. */
  inventoryItems: 64,
  /** Rejected inventories that produce an event, per caller, minute and process. */
  failedInventoriesPerMinute: 60,
  /** Nesting depth of a membership rule. */
  ruleDepth: 4,
  /** Conditions in a membership rule, and values in one condition. */
  ruleConditions: 64,
  /** One hook variable. */
  hookParameterBytes: 96 * 1024,
  /** One NATS message (`max_payload`). */
  natsPayloadBytes: 4 * 1024 * 1024,
  /** The state of crypto-kms in a stream, compressed. */
  kmsStateBytes: 2 * 1024 * 1024,
  /** The part of an audit message that is kept in its dead letter. */
  auditDeadPayloadBytes: 2 * 1024 * 1024,
  /** The data of a service's event, as compact JSON. */
  serviceEventBytes: 64 * 1024,
  /** The part of a service's event that is kept in its dead letter. */
  serviceEventDeadBytes: 4 * 1024,
  /** The attributes of a service's event, including extensions. */
  eventAttributesBytes: 8 * 1024,
  /** Events that one HTTP request publishes, fetches or acknowledges. */
  eventsPerRequest: 100,
  /** Events sent over NATS that are still awaiting a response, per service and process. Plain publishes may exceed it. */
  unansweredEvents: 512,
  /** Plain NATS publishes that wait in one process. A service can use half of what the others leave free. */
  plainPublishBytes: 128 * 1024 * 1024,
  /** How long a plain NATS publish is retried during an outage. */
  plainPublishMs: 60_000,
  /** Patterns per subscription. */
  patternsPerSubscription: 64,
  /** The inbox of one subscriber. Further events wait in their streams. */
  inboxBytes: 256 * 1024 * 1024,
  /** Retrying events and dead letters in one inbox, as a multiple of `INBOX_EVENTS`. Further events wait in their streams. */
  failedPerInboxEvent: 5,
  /** The longest delay of an event over HTTP, or by a webhook. */
  eventDelayMs: 86_400_000,
  /** Over NATS, a `nak` with a longer delay than this rejects the event. */
  rejectingNakMs: 7 * 86_400_000,
  /** Characters that a dead letter keeps of the reason for its rejection. */
  rejectionChars: 300,
  /** Events whose hooks kept failing, which hook-runner keeps for `events retry-hooks`. */
  failedHookEvents: 1000,
  /** Concurrent requests to one webhook. */
  webhookRequests: 16,
  /** How many of a webhook's concurrent requests can be retries. */
  webhookRetries: 8,
  /** Time for a webhook to respond. */
  webhookAnswerMs: 10_000,
  /** How long a webhook is paused after a 410, and the longest pause after `Retry-After`. */
  webhookPauseMs: 3_600_000,
  /** Event types per service. */
  typesPerService: 64,
  /** Enrollments per service. */
  enrolmentsPerService: 16,
  /** One event from a kube-apiserver. Larger events are stored without their bodies. */
  auditIngestEventBytes: 4 * 1024 * 1024 - 16 * 1024,
  /** Events that one `colonnade audit import` compares. */
  auditImportEvents: 5_000_000,
  /** One request on the Redis bridge, including encryption overhead, or on Salt.Box's channel. */
  bridgeRequestBytes: 16 * 1024,
  /** One reply on the Redis bridge (a minion's merged pillar), including encryption overhead. */
  bridgeReplyBytes: 8 * 1024 * 1024,
  /** Secrets that one request on the Redis bridge tests, or fetches ahead of their lookups. */
  bridgeSecrets: 100,
  /** Clock skew between a sealed request and the merger. Beyond this, the request fails with `expired`. */
  bridgeClockDifferenceMs: 300_000,
  /** Pending requests per master. Further requests fail with `overloaded`. */
  bridgeQueueLength: 5000,
  /** Redis memory used by one master's request stream. A larger stream is deleted and recreated. */
  bridgeQueueBytes: 128 * 1024 * 1024,
  /** One argument of a Redis command (`proto-max-bulk-len`). */
  redisBulkBytes: 9 * 1024 * 1024,
  /** An incomplete command from one Redis client (`client-query-buffer-limit`). */
  redisQueryBufferBytes: 10 * 1024 * 1024,
  /** Combined buffers of all Redis clients (`maxmemory-clients`), which also limits one whole command. */
  redisClientsBytes: 128 * 1024 * 1024,
  /** Entries that a merger reads from one stream at once. */
  bridgeReadEntries: 16,
  /** The pillars that one merger builds at once. Further requests wait, and a larger pillar is built alone. */
  mergerWorkBytes: 64 * 1024 * 1024,
  /** Shortest timeout that a master can request. */
  bridgeTtlMinMs: 100,
  /** Longest timeout that a master can request. */
  bridgeTtlMaxMs: 10_000,
  /** Open Salt.Box requests per merger, whether active, queued or watched for takeover. Any more are ignored. */
  saltBoxOpenRequests: 5000,
  /** The reason given for a change. */
  reasonBytes: 1000,
  /** Characters in an `Idempotency-Key`. */
  idempotencyKeyChars: 255,
  /** How long the response for an `Idempotency-Key` is kept. */
  idempotencyKeepMs: DAY_MS,
  /** The body of an import. */
  importBytes: 512 * 1024 * 1024,
  /** One record of an import: a line, or a YAML document. */
  importRecordBytes: 512 * 1024,
  /** Records in an import. */
  importRecords: 100_000,
  /** Overhead that each imported change counts toward `MONGODB_IMPORT_MAX_MIB`, in addition to its value. */
  importChangeBytes: 2 * 1024,
  /** Changes that an import stages at a time. */
  importStageRows: 200,
  /** Total size of the records in one plan. Their number has the same limit as in an import. */
  planBytes: 128 * 1024 * 1024,
  /** Scopes that one repository names, and CI rules that it trusts. */
  repositoryEntries: 100,
  /** Names in each list of a protection. */
  protectionEntries: 100,
  /** Changes in one proposal, not counting memberships that come from rules. */
  proposalChanges: 1000,
  /** Fields that one proposal changes. Approvers see all of them. */
  proposalRows: 10_000,
  /** Paths that one proposal changes in the pillars of protected minions. */
  proposalPaths: 10_000,
  /** Size of the new values in one proposal, and of the values that it replaces. */
  proposalBytes: 4 * 1024 * 1024,
  /** Open proposals per author. */
  proposalsPerAuthor: 100,
  /** How long a proposal stays open. */
  proposalMs: 7 * DAY_MS,
  /** How long a closed proposal keeps its plain values. */
  closedProposalMs: 30 * DAY_MS,
} as const;

/** Earlier versions of nats-server can empty a copy of a stream when its leader changes. */
export const MIN_CLUSTER_NATS_VERSION = '2.15.3';

/** Changes in a row that a minion's grains can make to its pillar before they stop causing refreshes. */
export const MAX_GRAIN_REFRESHES = 3;
/** Grains stay volatile this long after a change, so that the minion's next request doesn't restart the loop. */
export const VOLATILE_GRAIN_MS = 3_600_000;
