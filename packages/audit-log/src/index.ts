export {
  getLogFileNames,
  getNextRotationStamp,
  type LogFileNames,
  type LogPart,
  listLogParts,
  listReadableLogParts,
  openJournal,
  parseRotationStamp,
  type RotatedLog,
  readRawLines,
} from './files.ts';
export { applyFilter, createPolicyFilter, type EventFilter, toAuditAttributes } from './filter.ts';
export { type AuditLogQuery, createEventMatcher, type FindEventsOptions, findEvents } from './find.ts';
export { type FollowOptions, followLog } from './follow.ts';
export {
  buildRemovalUri,
  CHAIN_START,
  type ChainedFields,
  computeNextHead,
  formatHeader,
  formatRecord,
  JOURNAL_FORMAT,
  type JournalHeader,
  type JournalRecord,
  parseHeader,
  parseRecord,
  parseRemovalHead,
} from './journal.ts';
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
export { isRecurringWrite } from './recurring.ts';
export {
  appendStretch,
  getEventTimestamp,
  type RoutineStretch,
  recordStretches,
  type StretchCache,
} from './routine-stretches.ts';
export {
  canSkipRoutineEvents,
  getEventNotes,
  getEventOrigin,
  getEventOutcome,
  getEventPillarenv,
  getRevealDetails,
  isFinalEvent,
  isRoutineEvent,
  summarizeEvent,
} from './summarize.ts';
export type { ChainPoint, ChainViolation, LogPoint, LogVerification } from './verification.ts';
export type { SequenceRange, SkippedLines } from './verified-lines.ts';
export { compareWithJournal, findMissingSequences } from './verified-lines.ts';
export { verifyLog } from './verify.ts';
