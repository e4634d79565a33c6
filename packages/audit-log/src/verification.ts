/** The state of the chain after a record: the stream's sequence number and time, and the chain's head. */
export type ChainPoint = { stream: string; seq: number; storedAtNs: bigint; head: string };

/** The first problem that verification found, and its location. */
export type ChainViolation = {
  file: string;
  /** The 1-based line number, or 0 for the file as a whole. */
  line: number;
  /** The line's stream sequence number, or 0 if it has none. */
  seq: number;
  what:
    | 'line_changed'
    | 'line_missing'
    /** A line has no journal record. */
    | 'line_added'
    | 'journal_broken'
    | 'chain_broken'
    /** No record accounts for some sequence numbers. */
    | 'sequence_jump'
    /** The stream or its numbering changed without a gap record. */
    | 'numbering_changed'
    /** A journal exists without its log. */
    | 'file_missing'
    /** A log exists without its journal. */
    | 'file_unvouched'
    /** A compressed log is truncated or damaged. */
    | 'file_unreadable'
    /** Earlier files are missing, and the sink did not record their removal. */
    | 'beginning_missing'
    /** A file of kept records, or their index, is not what the log vouches for. */
    | 'kept_changed'
    | 'kept_missing'
    | 'anchor_differs'
    | 'anchor_missing'
    | 'no_anchor_agrees';
  detail?: string;
};

/** A stream sequence number and the time of its record, in RFC 3339. */
export type SequenceAndTime = { seq: number; time: string };

export type LogVerificationResult = {
  /** The number of lines that match the chain. */
  lines: number;
  anchors: number;
  /** The number of anchors that predate the remaining files and so cannot be checked. */
  olderAnchors: number;
  /**
   * `begins` is the record just before the start of the log, and `ends` is its last record. Each is undefined if there
   * is no such record.
   */
  begins: SequenceAndTime | undefined;
  ends: SequenceAndTime | undefined;
  /**
   * Set if the log began after the stream's first record: `deleted` if audit-sink saw an earlier log disappear, or else
   * `elsewhere`, as on a host that replaced another.
   */
  earlier?: 'deleted' | 'elsewhere';
  /** The files whose journal exists but whose log was moved or deleted. */
  withoutLog: string[];
  /**
   * Present if the log has kept records. `unprovenLines` counts those that the chain can't vouch for, and `tamperedMs` is
   * when audit-sink found an earlier index changed or deleted.
   */
  kept?: { lines: number; unprovenLines: number; tamperedMs: number | undefined };
  fault: ChainViolation | undefined;
};
