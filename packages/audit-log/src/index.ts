export { readLogCoverage } from './coverage.ts';
export {
  getLogFileNames,
  getNextRotationStamp,
  isUnreadableFileError,
  type LogFileNames,
  type LogSegment,
  listLogSegments,
  listReadableLogSegments,
  openJournal,
  parseRotationStamp,
  type RotatedLog,
  readJournalHeader,
  readRawLines,
} from './files.ts';
export { applyLevelFilter, createPolicyFilter, type EventLevelFilter, toAuditAttributes } from './filter.ts';
export { type FindEventsOptions, findEvents, hasMatchingEvent } from './find.ts';
export { type FollowOptions, followLog } from './follow.ts';
export {
  buildKeptIndexAuditId,
  buildLogRemovalUri,
  CHAIN_START,
  type ChainedFields,
  computeNextChainHead,
  formatHeader,
  formatRecord,
  JOURNAL_FORMAT,
  type JournalHeader,
  type JournalRecord,
  parseHeader,
  parseLogRemovalChainHead,
  parseRecord,
} from './journal.ts';
export {
  computeKeptFileDigest,
  formatKeptIndex,
  isKeptFileIntact,
  isKeptFilePresent,
  KEPT_FILE_PATTERN,
  KEPT_FORMAT,
  type KeptFile,
  type KeptIndex,
  readKeptIndex,
  toKeptSegment,
} from './kept-index.ts';
export { buildLatestTimesCache } from './latest-times.ts';
export { findNewestEvents } from './newest-first.ts';
export {
  type EventParseResult,
  type ParsedEvent,
  parseAuditEvent,
  parseAuditMessage,
  sliceEventListItems,
} from './parse-message.ts';
export { readLastStoredMs } from './position.ts';
export { type AuditLogQuery, buildQueryNeedles, createEventMatcher } from './query.ts';
export { findRecordedKeptDigest } from './recorded-digest.ts';
export {
  canSkipRecurringWrites,
  isRecurringWrite,
  isRoutineOrRecurring,
  isWorkloadRead,
} from './recurring.ts';
export { findRenamedPillars, type RenameCache } from './renames.ts';
export {
  appendStretch,
  cacheStretches,
  getEventTimestamp,
  type RoutineStretch,
  type StretchCache,
  selectRecurringStretches,
} from './routine-stretches.ts';
export {
  canSkipRoutineEvents,
  getEventCluster,
  getEventNotes,
  getEventOutcome,
  getEventPillarenv,
  getEventTokenId,
  getMergeDetails,
  getRevealDetails,
  isFinalEvent,
  isRoutineEvent,
  summarizeEvent,
} from './summarize.ts';
export type { TimeMarkCache } from './time-marks.ts';
export type { ChainPoint, ChainViolation, LogVerificationResult, SequenceAndTime } from './verification.ts';
export type { SequenceRange, SkippedLines } from './verified-lines.ts';
export { compareWithJournal, findMissingSequences, readVerifiedLines } from './verified-lines.ts';
export { verifyLog } from './verify.ts';
