import { z } from 'zod';
import { int } from '../bus/codec.ts';

/**
 * A bridge key that a master has sealed requests for. `current` is the first of a merger's `BRIDGE_KEY_FILES`, `old` is
 * any other, and `unknown` is a key that the merger lacks.
 */
export const zBridgeKeyUse = z.object({
  master: z.string(),
  key_id: z.string(),
  state: z.enum(['current', 'old', 'unknown']),
});
export type BridgeKeyUse = z.infer<typeof zBridgeKeyUse>;

/** `at_ms` is the time of the last request or, for the current key, of the last key agreement. */
export const zTimedBridgeKeyUse = zBridgeKeyUse.extend({ at_ms: int() });
export type TimedBridgeKeyUse = z.infer<typeof zTimedBridgeKeyUse>;

/** Returns what `health` and `doctor` say about a master that isn't on the current key. */
export function describeOutdatedKey({ master, state }: BridgeKeyUse): { title: string; detail: string } {
  const advice = `Run "colonnade deploy master ${master} --installer FILE" and run that file on each of its hosts, or set bridge_key by hand and restart salt-master (docs/salt/sealed-bridge.md#rotate-the-key).`;
  const detail =
    state === 'unknown'
      ? `It gets COLONNADE_NOT_SEALED instead of pillars, because a merger lacks that key. ${advice}`
      : `It will get no pillars once that key is removed. ${advice} If you set BRIDGE_KEY_FILES by hand, first check that it starts with the new key.`;
  return { title: `The master ${master} uses an ${state} bridge key`, detail };
}
