export {
  type FileNames,
  type LogPart,
  listLogParts,
  listReadable,
  namesOf,
  nextStamp,
  openJournal,
  type Rotated,
  readRawLines,
  timeOfStamp,
} from './files.ts';
export { applyFilter, attributesOf, type EventFilter, filterBy } from './filter.ts';
export { createMatcher, type FindOptions, findEvents, type Query } from './find.ts';
export { type FollowOptions, followLog } from './follow.ts';
export {
  CHAIN_START,
  type Chained,
  formatHeader,
  formatRecord,
  JOURNAL_FORMAT,
  type JournalHeader,
  type JournalRecord,
  nextHead,
  parseHeader,
  parseRecord,
  readRemoval,
  removalUri,
} from './journal.ts';
export { completeLatestTimes } from './latest-times.ts';
export { findNewest } from './newest-first.ts';
export { lastStoredMs } from './position.ts';
export { type ParsedEvent, type ReadEvent, readEvent, readMessage, sliceItems } from './read-message.ts';
export { isRecurring } from './recurring.ts';
export { appendStretch, type KnownStretches, noteStretches, type Stretch, statedTime } from './stretches.ts';
export {
  excludesRoutine,
  isFinished,
  isRoutine,
  notesOf,
  originOf,
  outcomeOf,
  pillarenvOf,
  revealedBy,
  summarise,
} from './summarise.ts';
export type { ChainPoint, Fault, LogPoint, Verification } from './verification.ts';
export { verifyLog } from './verify.ts';
export type { SequenceRange, Skipped } from './vouched.ts';
export { fitsJournal, missingSequences } from './vouched.ts';
