/**
 * Every limit of Colonnade. They agree with each other: a value fits its encrypted form, that fits an audit record
 * with request and response, and that fits one NATS message (limits.test.ts proves the sums).
 * docs/reference/limits.md shows each name with its comment. `Bytes` and `Ms` at the end of a name are the unit.
 */
export const LIMITS = {
  /** One pillar value, as canonical JSON. */
  valueBytes: 256 * 1024,
  /** Levels of lists and objects in one pillar value. */
  valueDepth: 32,
  /** References that follow each other. */
  referenceChain: 32,
  /** Data that references add to the pillar of one minion. */
  referenceBytes: 1024 * 1024,
  /** Levels of lists and objects in any message. */
  messageDepth: 48,
  /** A pillar name, in UTF-8. */
  nameBytes: 255,
  /** An id of a minion, collection, template or task, a user, or the name of an environment, in UTF-8. */
  idBytes: 128,
  /** The whole `pillarenv` of a request. */
  pillarenvBytes: 4096,
  /** Environments in one `pillarenv`. */
  envsPerRequest: 64,
  /** Levels of the collection tree. */
  collectionDepth: 32,
  /** Collections that name a minion as a member. */
  collectionsPerMinion: 64,
  /** Environments listed for one master. */
  envsPerMaster: 64,
  /** A file between minions. */
  sharedFileBytes: 50 * 1024 * 1024,
  /** One piece of a shared file. */
  sharedFilePieceBytes: 256 * 1024,
  /** Files that one minion shares. */
  sharedFilesPerMinion: 1000,
  /** All files that one minion shares. */
  sharedFilesPerMinionBytes: 100 * 1024 * 1024,
  /** The `ttl` of a shared file. */
  sharedFileLifeMs: 30 * 86_400_000,
  /** The age of a minion's signature on a request for a shared file. */
  sharedFileSignatureMs: 300_000,
  /** Minions of one task. */
  minionsPerTask: 500,
  /** Collections of one task. */
  collectionsPerTask: 64,
  /** Pillars in one request for a task or for defaults. */
  pillarsPerTask: 200,
  /** The JSON Schema of a pillar, a template or an event type. */
  schemaBytes: 128 * 1024,
  /** Schemas of pillars in one estate. */
  pillarSchemas: 1000,
  /** Valid tokens of one master. */
  tokensPerMaster: 16,
  /** Scoped roles of one API token. */
  scopedRoles: 16,
  /** Entries in each list of a scope. */
  scopeEntries: 64,
  /** Characters of a token of an OpenID Connect issuer. */
  oidcTokenChars: 12_288,
  /** Characters of the name of a group. */
  oidcGroupChars: 512,
  /** Entries of `OIDC_ROLES_FILE`. */
  oidcGroupRoles: 1000,
  /** Age of the ID token with which a person signs in. */
  idTokenAgeMs: 600_000,
  /** Requests to sign in from one address in a minute, for each process. */
  signInsPerMinute: 120,
  /** Sign-ins of one person, CI rule or API token at a time. */
  signInsPerName: 100,
  /** Sign-ins of one person that have not expired, with those that were ended. */
  signInsKeptPerName: 300,
  /** Sign-ins that crypto-kms holds. That of a person counts until it expires, also after its end. */
  signIns: 3000,
  /** Life of the sign-in for which the console trades an API token. */
  tradedSignInMs: 8 * 3_600_000,
  /** Pillars that a workload gets in one answer. */
  ownPillarsBytes: 8 * 1024 * 1024,
  /** Characters of the token of a workload. */
  workloadTokenChars: 4096,
  /** Open streams of `GET /changes`, for each process of pillar-api. */
  changeStreams: 256,
  /** Open streams of `GET /changes` of one caller. */
  changeStreamsPerCaller: 8,
  /** Data that waits for a slow reader of `GET /changes`. Beyond it the stream ends. */
  changeBacklogBytes: 1024 * 1024,
  /** The body of an HTTP request. */
  httpBodyBytes: 512 * 1024,
  /** Failed merges that one merger reports to `colonnade health`. */
  failedMerges: 100,
  /** Rows in one page of a list. */
  pageRows: 500,
  /** Recipes with `per: minion` that a change may give one minion. */
  recipesPerMinion: 100,
  /** Pillars moved or restored in one transaction. */
  batchPillars: 200,
  /** Values of the pillars moved or restored in one transaction. */
  batchBytes: 1024 * 1024,
  /** Changes in one preview. */
  previewChanges: 200,
  /** Versions read to restore a scope or to explain the past. */
  scopeVersions: 20_000,
  /** Time for which the sign-in link of `npm start` works. */
  consoleCodeMs: 3_600_000,
  /** Searches of the audit log that one audit-sink runs at once. */
  auditSearches: 8,
  /** Time after which a search of the audit log ends its page. */
  auditSearchMs: 1000,
  /** Time without an answer after which a search also asks the other audit log of a cluster. */
  auditSilenceMs: 2000,
  /** Characters of each text in a result of that search. */
  auditSearchChars: 256,
  /** Time before a certificate or token expires at which `colonnade health` warns. */
  healthWarningMs: 14 * 86_400_000,
  /** Messages waiting for one reader before `colonnade health` warns. */
  healthBacklog: 10_000,
  /** Free space of a disk below which `colonnade health` and `doctor` warn. */
  freeDiskBytes: 2 * 1024 ** 3,
  /** Age of the last backup at which `colonnade health` and `doctor` warn. A weekly job may be a day late. */
  backupAgeMs: 8 * 86_400_000,
  /** Time for which a webhook fails or is paused before `colonnade health` warns. */
  healthWebhookMs: 300_000,
  /** Latest runs of each event in which `colonnade health` looks for a failed hook. */
  healthHookRuns: 50,
  /** Differences shown between two values. */
  diffChanges: 1000,
  /** Size of the differences shown between two values. */
  diffBytes: 1024 * 1024,
  /** Number of minions at which a master stops registering new ones automatically. `MINIONS_PER_MASTER` changes it. */
  minionsPerMaster: 10_000,
  /** New minions of one master in a minute. `MINIONS_PER_MINUTE` changes it. */
  minionsPerMinute: 600,
  /** Items in one request to crypto-kms. */
  kmsBatchItems: 500,
  /** One request to crypto-kms, or one answer. */
  kmsBatchBytes: 3 * 1024 * 1024,
  /** Minions in one request to compile pillars. */
  compileMinions: 64,
  /** Compiled pillars in one answer of a merger. A larger pillar is sent alone. */
  compileBytes: 1024 * 1024,
  /** The compiled pillar of one minion. */
  compilePillarBytes: 3584 * 1024,
  /** Minions in one entry of a master's refresh stream. */
  refreshMinions: 500,
  /** Entries kept in a master's refresh stream. */
  refreshEntries: 1000,
  /** Minions in the list of updated, or of failed, minions of one generation. */
  generationMinions: 5000,
  /** Size of each of these lists. */
  generationListBytes: 1536 * 1024,
  /** One text of an inventory. */
  inventoryTextBytes: 1024,
  /** Addresses or roles in an inventory. */
  inventoryItems: 64,
  /** Refused inventories of one caller that become events in a minute, for each process. */
  failedInventoriesPerMinute: 60,
  /** Levels of the rule of a collection. */
  ruleDepth: 4,
  /** Conditions in the rule of a collection, and values in one condition. */
  ruleConditions: 64,
  /** One variable of a hook. */
  hookParameterBytes: 96 * 1024,
  /** One NATS message (`max_payload`). */
  natsPayloadBytes: 4 * 1024 * 1024,
  /** The state of crypto-kms in a stream, compressed. */
  kmsStateBytes: 2 * 1024 * 1024,
  /** What a dead letter of the audit keeps of its message. */
  auditDeadPayloadBytes: 2 * 1024 * 1024,
  /** The data of one event of a service, as JSON without white space. */
  serviceEventBytes: 64 * 1024,
  /** What the dead letter of such an event keeps of it. */
  serviceEventDeadBytes: 4 * 1024,
  /** The attributes of such an event, with its extensions. */
  eventAttributesBytes: 8 * 1024,
  /** Events that one HTTP request publishes, takes or acknowledges. */
  eventsPerRequest: 100,
  /** Events that one service has sent over NATS and that have no answer yet, for each process. */
  unansweredEvents: 512,
  /** Patterns of one subscription. */
  patternsPerSubscription: 64,
  /** The inbox of one subscriber. Further events wait in their streams. */
  inboxBytes: 64 * 1024 * 1024,
  /** Events that a subscriber has received and not acknowledged. It gets no new ones beyond that. */
  unacknowledgedEvents: 1000,
  /** Events whose hooks kept failing, which hook-runner keeps for `events retry-hooks`. */
  failedHookEvents: 1000,
  /** Requests to one webhook at a time. */
  webhookRequests: 16,
  /** Time for a webhook to answer. */
  webhookAnswerMs: 10_000,
  /** The pause of a webhook after 410, and the longest one after `Retry-After`. */
  webhookPauseMs: 3_600_000,
  /** Event types of one service. */
  typesPerService: 64,
  /** Enrolments of one service. */
  enrolmentsPerService: 16,
  /** One event from a kube-apiserver. A larger one loses its bodies. */
  auditIngestEventBytes: 4 * 1024 * 1024 - 16 * 1024,
  /** Events that one `colonnade audit import` compares. */
  auditImportEvents: 5_000_000,
  /** One request on the Redis bridge with its seal, or on Salt.Box's channel. */
  bridgeRequestBytes: 16 * 1024,
  /** One reply on the Redis bridge with its seal: the merged pillar of a minion. */
  bridgeReplyBytes: 8 * 1024 * 1024,
  /** Difference between the time in a sealed request and the merger's clock. Beyond it, the request gets `expired`. */
  bridgeClockDifferenceMs: 300_000,
  /** Unanswered requests of one master. Further ones get `overloaded`. */
  bridgeQueueLength: 5000,
  /** Redis memory of one master's request stream. A larger stream is deleted and created again. */
  bridgeQueueBytes: 128 * 1024 * 1024,
  /** One argument of a Redis command (`proto-max-bulk-len`). */
  redisBulkBytes: 9 * 1024 * 1024,
  /** An incomplete command of one Redis client (`client-query-buffer-limit`). */
  redisQueryBufferBytes: 10 * 1024 * 1024,
  /** Buffers of all Redis clients (`maxmemory-clients`), and so one whole command. */
  redisClientsBytes: 128 * 1024 * 1024,
  /** Entries that a merger reads from one stream at once. */
  bridgeReadEntries: 16,
  /** The pillars that one merger builds at once. Further requests wait, and a larger pillar is built alone. */
  mergerWorkBytes: 64 * 1024 * 1024,
  /** Shortest time limit of a master. */
  bridgeTtlMinMs: 100,
  /** Longest time limit of a master. */
  bridgeTtlMaxMs: 10_000,
  /** Requests on Salt.Box's channel that one merger works on, queues or watches. It ignores further ones. */
  saltBoxOpenRequests: 5000,
  /** Bytes of the reason of a change. */
  reasonBytes: 1000,
  /** Characters of an `Idempotency-Key`. */
  idempotencyKeyChars: 255,
  /** Time for which the answer to an `Idempotency-Key` is kept. */
  idempotencyKeepMs: 24 * 60 * 60 * 1000,
  /** The body of an import. */
  importBytes: 512 * 1024 * 1024,
  /** One record of an import: a line, or a YAML document. */
  importRecordBytes: 512 * 1024,
  /** Records of an import. */
  importRecords: 100_000,
  /** What each change of an import counts towards `MONGODB_IMPORT_MAX_MIB`, besides its value. */
  importChangeBytes: 2 * 1024,
  /** Changes of an import that are staged at a time. */
  importStageRows: 200,
  /** Bytes of the records of one plan. Their number is limited as in an import. */
  planBytes: 128 * 1024 * 1024,
  /** Scopes that one repository names, and CI rules that it trusts. */
  repositoryEntries: 100,
  /** Names in each list of a protection. */
  protectionEntries: 100,
  /** Changes of one proposal. Memberships by rule do not count. */
  proposalChanges: 1000,
  /** Fields that one proposal changes. An approver is shown each. */
  proposalRows: 10_000,
  /** Bytes of the new values of one proposal, and of those that it replaces. */
  proposalBytes: 4 * 1024 * 1024,
  /** Open proposals of one author. */
  proposalsPerAuthor: 100,
  /** How long a proposal stays open, milliseconds. */
  proposalMs: 7 * 86_400_000,
} as const;
