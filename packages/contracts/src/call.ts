/** What travels with every call: the moment after which nobody waits for the answer, and whom it is for. */
export type Call = {
  /** Milliseconds on this process's `performance.now()` clock; two machines' clocks are never compared. */
  deadlineMs: number;
  /** Audit-ID of the HTTP request that the call is made for: what is recorded on its way bears the same. Chosen by a client. */
  auditID?: string;
  /** Name of the user that the call is made for, as the one who asks says it: for records, never to decide anything by. */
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
