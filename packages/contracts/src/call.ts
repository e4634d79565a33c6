/** What travels with every call: its deadline, and the user that it is made for. */
export type Call = {
  /** Milliseconds on this process's `performance.now()` clock; two machines' clocks are never compared. */
  deadlineMs: number;
  /** Audit-ID of the HTTP request that the call is made for: what is recorded on its way bears the same. Chosen by a client. */
  auditID?: string;
  /** The user that the call is made for, as the caller claims. It is for records only, and decides nothing. */
  user?: string;
};

/** Starts a call that ends `budgetMs` milliseconds from now. */
export function startCall(budgetMs: number): Call {
  return { deadlineMs: performance.now() + budgetMs };
}

/** A call with a time of its own, for the same user and request. */
export function restartCall(budgetMs: number, call: Call): Call {
  return { ...call, ...startCall(budgetMs) };
}

/** Milliseconds left of a call, never below 0. */
export function remainingMs(call: Call): number {
  return Math.max(0, Math.floor(call.deadlineMs - performance.now()));
}
