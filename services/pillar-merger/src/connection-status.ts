/** A shorter failure is normal while a merger starts, Redis restarts or Sentinel fails over. */
const LASTING_FAILURE_MS = 15_000;

/** Tracks whether a connection is usable, and reports each change. */
export function createConnectionStatus(onUsable: () => void) {
  let failure: string | undefined = 'not connected yet';
  let failingSinceMs = performance.now();
  return {
    getFailure: () => failure,
    getLastingFailure: () => (performance.now() - failingSinceMs >= LASTING_FAILURE_MS ? failure : undefined),
    fail(reason: string, notify: (reason: string) => void) {
      if (failure === undefined) failingSinceMs = performance.now();
      if (failure !== reason) notify(reason);
      failure = reason;
    },
    succeed() {
      if (failure !== undefined) onUsable();
      failure = undefined;
    },
  };
}
