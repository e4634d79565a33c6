const ADVICE = {
  warning: 'Fix this soon, or crypto-kms will be unable to restart.',
  failed:
    'crypto-kms is still running, but would fail to restart. Fix the cause before you restart it or its host.',
  paused:
    'No crypto-kms repeats the check, because that could lock an HSM. Fix the cause, and only then restart one crypto-kms to resume the checks.',
};

/** Explains a problem that crypto-kms's root key check found, for `health` and `doctor`. */
export function explainRootKeyCheck(state: keyof typeof ADVICE, cause: string): string {
  return `Cause: ${cause.replace(/\.$/u, '')}. ${ADVICE[state]}`;
}
