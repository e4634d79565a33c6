/** A shorter fault is normal while a merger starts, Redis restarts or Sentinel fails over. */
const LASTING_MS = 15_000;

/** Tracks whether a connection is usable, and reports each change. */
export function createVerdict(tellGood: () => void) {
  let fault: string | undefined = 'not connected yet';
  let failingSinceMs = performance.now();
  return {
    fault: () => fault,
    lastingFault: () => (performance.now() - failingSinceMs >= LASTING_MS ? fault : undefined),
    fail(reason: string, tell: (reason: string) => void) {
      if (fault === undefined) failingSinceMs = performance.now();
      if (fault !== reason) tell(reason);
      fault = reason;
    },
    succeed() {
      if (fault !== undefined) tellGood();
      fault = undefined;
    },
  };
}
