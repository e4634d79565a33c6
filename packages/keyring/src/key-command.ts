// Conventions for root key commands, shared by crypto-kms and `colonnade deploy`.

export const KEY_COMMAND_LIMIT_S = 30;

const KEY_AS_BASE64 = /[A-Za-z0-9+/]{43}=/gu;

/**
 * Returns the end of a command's standard error as one line. Keys are masked, because a script that runs with tracing
 * prints them there.
 */
export function withoutKeys(errors: string): string {
  return errors.replaceAll(KEY_AS_BASE64, '[key]').trim().split(/\r?\n/u).slice(-4).join(' ');
}

/**
 * Describes how a root key command failed.
 * @param ending the exit code or signal
 */
export function explainKeyCommand(ending: number | string | null, errors: string): string {
  const how = typeof ending === 'number' ? `exit code ${ending}` : ending;
  return `failed with ${how}: ${withoutKeys(errors) || 'it printed no reason'}`;
}
