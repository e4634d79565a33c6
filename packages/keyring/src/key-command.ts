// What crypto-kms and `colonnade deploy` agree on about commands that handle a root key.

/** How long such a command may take, seconds. */
export const KEY_COMMAND_LIMIT_S = 30;

const KEY_AS_BASE64 = /[A-Za-z0-9+/]{43}=/gu;

/** The end of a command's standard error, on one line. A traced script prints the key there, so keys are masked. */
export function withoutKeys(errors: string): string {
  return errors.replaceAll(KEY_AS_BASE64, '[key]').trim().split(/\r?\n/u).slice(-4).join(' ');
}

/** Says how such a command failed. @param ending its exit code or signal */
export function explainKeyCommand(ending: number | string | null, errors: string): string {
  const how = typeof ending === 'number' ? `exit code ${ending}` : ending;
  return `failed with ${how}: ${withoutKeys(errors) || 'it printed no reason'}`;
}
