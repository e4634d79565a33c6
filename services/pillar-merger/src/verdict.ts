/** Tracks whether a connection is usable, and reports each change. */
export function createVerdict(tellGood: () => void) {
  let fault: string | undefined = 'not connected yet';
  return {
    fault: () => fault,
    fail(reason: string, tell: (reason: string) => void) {
      if (fault !== reason) tell(reason);
      fault = reason;
    },
    succeed() {
      if (fault !== undefined) tellGood();
      fault = undefined;
    },
  };
}
