import type { BusSnapshot, ConsumerLag, StreamStatus } from '@colonnade/bus';
import type {
  HealthReport,
  HookFolder,
  hooksListGenerations,
  Subscription,
  Teams,
  tlsStatus,
  Vitals,
  zHookRunView,
} from '@colonnade/contracts';
import type {
  ApiTokenRecord,
  EstateStore,
  MasterReportRow,
  MinionStateFilter,
  MinionStateRow,
  OutsideServiceRecord,
  PillarRecord,
} from '@colonnade/estate-store';
import type { z } from 'zod';
import type { EvidenceSource } from './evidence-sources.ts';
import type { HealthFinding } from './findings.ts';

/** The evidence that NATS alone provides. */
export type BusEvidence = BusSnapshot & {
  missing: readonly EvidenceSource[];
  pinged: readonly string[];
  silent: readonly string[];
  backlogs: readonly ReaderBacklogAge[];
  lostHosts?: readonly string[];
};

/** The evidence that pillar-api collects. Anything that could not be read is empty or undefined. */
export type HealthEvidence = BusEvidence &
  HealthQueries & {
    store: EstateStore;
    config: {
      exchangeUrl?: string | undefined;
      outboxMaxAgeMs: number;
      masterSilenceS: number;
      minionsPerMaster: number;
      isRehearsal?: boolean | undefined;
    };
    teams?: Teams | undefined;
    outbox: readonly { timeMs: number }[] | undefined;
    fleet: FleetEvidence | undefined;
    hooks: HookEvidence | undefined;
    tls: z.output<typeof tlsStatus.response> | undefined;
    subscribers:
      | { findings: HealthFinding[]; positions: ReaderPosition[]; inboxes?: InboxIdentity[] }
      | undefined;
    unhandled: ServiceEventBacklog | undefined;
    generator: { getLastPass(): Vitals['generated'] };
    findEmergencies(): Promise<EmergencyChange[]>;
    findStuckProtections(): Promise<StuckProtection[]>;
  };

/** Calls that need pillar-api's own logic. One that throws fails only the check that made it. */
export type HealthQueries = {
  readTokenExpiries(): Promise<
    {
      id: string;
      atMs: number;
      lifetimeMs: number;
      usedAtMs: number | undefined;
      inventoriesOf: string | undefined;
    }[]
  >;
  findTokensUsedAfterExpiry(): Promise<ApiTokenRecord[]>;
  countSignIns(): Promise<number>;
  readValidCredentials(
    ids: readonly string[],
  ): Promise<{ id: string; kind?: string | undefined; usedAtMs?: number | undefined }[]>;
  recordMasterTokenUse(use: { master: string; id: string; expiresAtMs: number; usedAtMs: number }): void;
  iterateServices(): AsyncIterable<OutsideServiceRecord>;
  listSubscriptions(): Promise<SubscriptionEvidence[]>;
  findBrokenReferences(): Promise<HealthFinding[]>;
  findLostRefreshes(query: {
    incarnation: string;
    master: string;
    beforeMs: number;
  }): Promise<{ rows: readonly MinionStateRow[] }>;
  findUnplacedMinions(): Promise<{ warnings?: string[] }>;
  findStoppedMinions(): Promise<ExportStoppedMinion[]>;
  findFaultyLookupSecrets(): Promise<FaultyLookupSecret[]>;
  findUnreadableSecrets(): Promise<PillarRecord[]>;
  /** Returns the names of their services. */
  findReplacedInboxes(inboxes: readonly InboxIdentity[]): Promise<string[]>;
  /** Estimates the size of the events that are kept for a subscriber with these patterns. */
  estimateKeptBytes(stream: StreamStatus, afterSeq: number, patterns: readonly string[]): Promise<number>;
};

/** `team` is set if the subscription is limited to what that team may read. */
export type SubscriptionEvidence = { service: string; wants: Subscription; team?: string | undefined };

export type FleetEvidence = {
  nowMs: number;
  incarnation: string;
  tick: number;
  /** Whether the store was ever restored or copied, which loses the times of the masters' last pillars. */
  isRestored?: boolean;
  masters: readonly string[];
  /** The masters that neither report nor receive pillars. */
  silentMasters: readonly string[];
  /** The masters with `serve: live`, which no veto binds. */
  liveMasters: readonly string[];
  /** The number of each master's minions. */
  sizes: ReadonlyMap<string, number>;
  /** In the order of `masters`. */
  reports: readonly (MasterReportRow | undefined)[];
  counts: NonNullable<HealthReport['minions']>;
  gap: UnknownStatesReason | undefined;
  sample(filter: MinionStateFilter): Promise<MinionSample>;
};

/** How many minions are affected, and the first few of them. */
export type MinionSample = { count: number; rows: readonly MinionStateRow[] };

/**
 * Why no minion can be called current or behind. `absent`: hook-runner doesn't answer. `failed`: the last generation
 * failed as a whole. `overdue`: changes are waiting for a generation that doesn't come. `unreported`: a generation's
 * report is missing.
 */
export type UnknownStatesReason =
  { kind: 'absent' | 'failed' } | { kind: 'overdue' | 'unreported'; forMs: number };

export type FaultyLookupSecret = {
  pillar: Pick<PillarRecord, 'pid' | 'name' | 'pillarenv'>;
  fault: 'visible' | 'unencrypted' | 'root_env';
};

export type ExportStoppedMinion = {
  minion: string;
  reason: string;
  /** The stop is hidden or lifted, so the minion still gets a pillar. */
  isPartial: boolean;
  /** The membership that lifted its stop no longer fits its grains. */
  isMisplaced?: boolean;
};

/** Dates a reader's oldest unhandled message. */
export type ReaderBacklogAge = Pick<ConsumerLag, 'stream' | 'name'> & { ageMs: number };

/** The slowest reader's backlog of service events, which is the only space that cannot be freed. */
export type ServiceEventBacklog = { reader: string; bytes: number };

/** A reader's position in the service event stream. */
export type ReaderPosition = {
  reader: string;
  handledUntil(): number;
  subscriber?: { service: string; wants: { events: readonly string[] } };
};

/** `incarnation` is unknown while the inbox is missing or unreadable. */
export type InboxIdentity = { service: string; subscription: string; incarnation?: string | undefined };

export type HookRun = z.output<typeof zHookRunView>;
export type HookEvidence = {
  events: readonly HookFolder[];
  histories: readonly { runs: readonly HookRun[] }[];
  last: z.output<typeof hooksListGenerations.response>['generations'][number] | undefined;
};

export type EmergencyChange = {
  id: string;
  author: string;
  reason: string | undefined;
  protections: string[];
};
export type StuckProtection = {
  id: string;
  approvals: number;
  usable: number;
  requiresSignIn: boolean;
  hasTeams?: boolean;
};
