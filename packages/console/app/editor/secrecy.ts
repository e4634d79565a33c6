// Whether text may hold a secret. These rules read no syntax, so they also hold for text that does not parse.

const SECRET_TAG = /(?:!|\\u0021)sec/iu;
const OTHER_THAN_HARMLESS_TAG = /(?:^|[\s"'[{,:])!(?!(?:ref|text|generate|int|!?binary|!str)\b)|\\u0021/u;

/** Whether a text has `!secret`, or its beginning. */
export function hasSecretTag(text: string): boolean {
  return SECRET_TAG.test(text);
}

/** Whether a text has any tag that is not known to be harmless, such as a misspelled `!secret`. */
export function hasDoubtfulTag(text: string): boolean {
  return hasSecretTag(text) || OTHER_THAN_HARMLESS_TAG.test(text);
}
