// Detects text that may contain a secret. These checks don't parse the text, so they also work when it has syntax
// errors.

const SECRET_TAG = /(?:!|\\u0021)sec/iu;
const SUSPICIOUS_TAG = /(?:^|[\s"'[{,:])!(?!(?:ref|text|generate|int|!?binary|!str)\b)|\\u0021/u;

/** Whether the text contains `!secret`, even if only partly typed. */
export function hasSecretTag(text: string): boolean {
  return SECRET_TAG.test(text);
}

/** Whether the text contains a tag that is not known to be harmless, such as a misspelled `!secret`. */
export function hasSuspiciousTag(text: string): boolean {
  return hasSecretTag(text) || SUSPICIOUS_TAG.test(text);
}
