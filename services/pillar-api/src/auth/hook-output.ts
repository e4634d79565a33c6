// A hook can print anything, including a secret that it was given, so only admins see its output.
import { cutHookOutput, type Rights } from '@colonnade/contracts';

export const WITHHELD_HOOK_OUTPUT = "ask an admin for the hook's output";

export function maySeeHookOutput({ estateWide }: Pick<Rights, 'estateWide'>): boolean {
  return estateWide.has('hook:run');
}

/** Returns what the caller may see of a hook's output. */
export function redactHookOutput(rights: Pick<Rights, 'estateWide'>, output: string): string {
  return output === '' || maySeeHookOutput(rights) ? output : WITHHELD_HOOK_OUTPUT;
}

/** Returns what the caller may see of a generation or a minion's failure, whose `reason` may quote a hook. */
export function redactFailure<F extends { reason?: string | undefined }>(
  rights: Pick<Rights, 'estateWide'>,
  failure: F,
): F {
  const { reason } = failure;
  const summary = reason === undefined || maySeeHookOutput(rights) ? reason : cutHookOutput(reason);
  return summary === reason ? failure : { ...failure, reason: `${summary}: ${WITHHELD_HOOK_OUTPUT}` };
}
