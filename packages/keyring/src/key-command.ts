// Conventions for root key commands, shared by crypto-kms and `colonnade deploy`.

export const KEY_COMMAND_TIMEOUT_S = 30;

const KEY_AS_BASE64 = /[A-Za-z0-9+/]{43}=/gu;

/**
 * Returns the end of a command's standard error as one line. Keys are masked, because a script that runs with tracing
 * prints them there.
 */
export function redactStderrTail(stderr: string): string {
  return stderr.replaceAll(KEY_AS_BASE64, '[key]').trim().split(/\r?\n/u).slice(-4).join(' ');
}

/**
 * Describes how a root key command failed.
 * @param exitStatus the exit code or signal
 */
export function describeKeyCommandFailure(exitStatus: number | string | null, stderr: string): string {
  const statusText = typeof exitStatus === 'number' ? `exit code ${exitStatus}` : exitStatus;
  return `failed with ${statusText}: ${redactStderrTail(stderr) || 'it printed no reason'}`;
}
