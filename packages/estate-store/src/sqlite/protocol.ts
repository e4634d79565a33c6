import type { MetadataName } from '../metadata.ts';
import type { PackedBatch } from '../mutations/batch.ts';
import type { PackedImportBatch, PackedImportChange } from '../mutations/import.ts';
import type { InstallationMarkSwap } from '../mutations/installation-mark.ts';
import type { MinionEvidence } from '../mutations/record-minion-evidence.ts';
import type { RetentionPolicy } from '../port-history.ts';
import type { RewrapProgress } from '../port-keys.ts';
import type { Clock, StoredLease } from '../records/bookkeeping.ts';
import type { PackedError } from './errors.ts';

/**
 * The messages between the caller's thread and the writer thread. Values are sent as canonical text, because a
 * structured clone would give their objects a prototype, and the tables store text anyway.
 */

export type PackedWriteBatchResult =
  { replayed: false; clock: Clock } | { replayed: true; clock: Clock; response: string; tick: number };

export type WriterJobs = {
  write: { ask: PackedBatch; answer: PackedWriteBatchResult };
  dropOutbox: { ask: { tick: number; index: number; lease: string; fence: number }; answer: undefined };
  acquireLease: { ask: { name: string; holder: string; ttlMs: number }; answer: StoredLease | undefined };
  trimHistory: {
    ask: { retention: RetentionPolicy; after: string | undefined };
    answer: { removed: number; pids: string[]; next: string | undefined };
  };
  releaseLease: { ask: { name: string; holder: string }; answer: undefined };
  noteTokenUse: { ask: { id: string; atMs: number }; answer: undefined };
  noteMinions: { ask: MinionEvidence; answer: undefined };
  stageImport: { ask: { id: string; changes: readonly PackedImportChange[] }; answer: undefined };
  applyImport: {
    ask: { id: string } & PackedImportBatch;
    answer: Clock;
  };
  dropImports: { ask: { id: string } | { idleSinceMs: number }; answer: { imports: number; more: boolean } };
  swapSealed: { ask: readonly { pid: string; from: string; to: string }[]; answer: number };
  closeKids: { ask: readonly string[]; answer: undefined };
  writeRewrap: { ask: RewrapProgress; answer: undefined };
  writeMetadata: { ask: { name: MetadataName; value: string | undefined }; answer: undefined };
  swapInstallationMark: { ask: InstallationMarkSwap; answer: boolean };
  rescue: { ask: undefined; answer: undefined };
  ping: { ask: undefined; answer: undefined };
};

export type WriterJobKind = keyof WriterJobs;

export type WriterJob = { [K in WriterJobKind]: { kind: K; ask: WriterJobs[K]['ask'] } }[WriterJobKind];

export type WriterRequest = { id: number; job: WriterJob } | 'close';

export type WriterReply =
  | { type: 'ready' }
  | { type: 'failed'; error: PackedError }
  | { type: 'answer'; id: number; answer: unknown }
  | { type: 'error'; id: number; error: PackedError };

export type WriterOptions = {
  path: string;
  busyTimeoutMs: number;
  newIncarnation: boolean;
  maxBytes: number | undefined;
  changeTicksKept: number;
};
