/** The context passed along with every call: its deadline and the user it is made for. */
export type CallContext = {
  /** Measured on this process's `performance.now()` clock, so clocks on different machines are never compared. */
  deadlineMs: number;
  /** The Audit-ID of the originating HTTP request, shared by all records along the way. A client can choose it. */
  auditID?: string;
  /** The user that the caller claims to act for. It is only recorded, and never used for authorization. */
  user?: string;
  /** A `zExpectedKeyring` in base64url, which crypto-kms must match. It is empty if any keyring will do. */
  expectedKeyring?: string;
};

export function startCall(budgetMs: number): CallContext {
  return { deadlineMs: performance.now() + budgetMs };
}

/** Starts a call with a new deadline for the same user and request. */
export function withNewDeadline(budgetMs: number, call: CallContext): CallContext {
  return { ...call, ...startCall(budgetMs) };
}

export function remainingMs(call: CallContext): number {
  return Math.max(0, Math.floor(call.deadlineMs - performance.now()));
}
