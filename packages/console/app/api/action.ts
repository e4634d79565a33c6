// Runs what a button does, and makes sure that the user learns of a failure.
import { signal } from '@preact/signals';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { user } from './client.ts';
import { takeHasRepeated } from './write-ids.ts';

type UnseenFailure = { error: Error; label: string | undefined; sub: string | undefined };

/** Failures of actions whose component was gone before the user could read them. The frame shows them. */
export const unseenFailures = signal<readonly UnseenFailure[]>([]);

let inputCount = 0;
for (const type of ['pointerdown', 'keydown']) addEventListener(type, () => (inputCount += 1), true);

/** Runs a button's action and tracks its error. Clicks are ignored while the action is running. */
export function useAction() {
  const [state, setState] = useState<{ isBusy?: boolean; error?: Error }>({});
  const lifetime = useRef<{ isOver?: boolean; onEnd?: () => void }>({}).current;
  useLayoutEffect(
    () => () => {
      lifetime.isOver = true;
      lifetime.onEnd?.();
    },
    [],
  );
  /** @param label names the action, in case its error has to be shown elsewhere */
  const run = (action: () => Promise<unknown>, label?: string) => {
    if (state.isBusy) return;
    setState({ isBusy: true });
    lifetime.onEnd = undefined;
    takeHasRepeated();
    const sub = user.peek()?.sub;
    action().then(
      () => setState({}),
      (error) => {
        const report = () => {
          unseenFailures.value = [...unseenFailures.peek(), { error, label, sub }];
        };
        if (lifetime.isOver) return report();
        setState({ error });
        // The reload after a refusal often removes the component. If the user does so, they have seen the error.
        const place = `${inputCount} ${location.hash}`;
        lifetime.onEnd = () => place === `${inputCount} ${location.hash}` && report();
      },
    );
  };
  return { ...state, run };
}
