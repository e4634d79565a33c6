import type { Basis } from '@colonnade/estate-store';
import { outdates } from './claims.ts';

/**
 * Lets a change that lost a race try again undisturbed, since a stream of quick writes would otherwise beat a slow one
 * every time. Only conflicting changes wait, and only within this process; correctness rests on the store alone.
 */
export type Turns = {
  /** Waits for the conflicting turns before this one. Dispose of the result to end the turn. */
  take(basis: Basis): Promise<Disposable>;
  /** Waits for the turns that a commit with this basis would spoil. */
  giveWay(basis: Basis): Promise<void>;
};

export function createTurns(): Turns {
  const turns = new Set<{ basis: Basis; ended: Promise<void> }>();
  const waitFor = async (conflicts: (other: Basis) => boolean) => {
    await Promise.all([...turns].filter((turn) => conflicts(turn.basis)).map(({ ended }) => ended));
  };
  return {
    async take(basis) {
      const earlier = waitFor((other) => outdates(basis, other) || outdates(other, basis));
      const { promise: ended, resolve } = Promise.withResolvers<void>();
      const turn = { basis, ended };
      turns.add(turn);
      await earlier;
      return {
        [Symbol.dispose]() {
          turns.delete(turn);
          resolve();
        },
      };
    },
    giveWay: (basis) => waitFor((other) => outdates(basis, other)),
  };
}
