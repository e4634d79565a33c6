// Turns the output of a failed npm or pnpm into something that is useful, and safe to paste into a bug report.
import { existsSync } from 'node:fs';

const UNTRUSTED_CERTIFICATE =
  /SELF_SIGNED_CERT|UNABLE_TO_(?:VERIFY_LEAF|GET_ISSUER)|CERT_(?:HAS_EXPIRED|ALTNAME)|invalid peer certificate/u;

/**
 * The first match wins, because a refusal by a proxy or an untrusted certificate also fails the connection.
 * @type {[RegExp, string][]}
 */
const ADVICE = [
  [/\bENOSPC\b|No space left on device/u, 'Free some disk space, then try again.'],
  [
    /\bE407\b|proxy auth\w+ required/iu,
    "The proxy refused the request. Check the user name and password in HTTPS_PROXY or npm's https-proxy setting.",
  ],
  [
    /\b(?:E|ERR_PNPM_FETCH_|HTTP |error \()40[13]\b|\bENEEDAUTH\b/u,
    'The registry refused the request. Check its token in your .npmrc, or run npm login.',
  ],
  [
    UNTRUSTED_CERTIFICATE,
    "The registry's certificate is not trusted. If it comes from a private CA, run npm config set cafile FILE.",
  ],
  [
    /\b(?:E|ERR_PNPM_FETCH_|HTTP |error \()404\b|\bETARGET\b/u,
    "The registry does not offer this package or version. Check npm's registry, before and min-release-age settings.",
  ],
  [
    /\b(?:E|ERR_PNPM_FETCH_|HTTP |error \()(?:429|5\d\d)\b/u,
    'The registry is failing or overloaded. Try again later.',
  ],
  [
    /\bE(?:CONN[A-Z]+|NOTFOUND|AI_AGAIN|TIMEDOUT|[A-Z]+TIMEOUT|(?:HOST|NET)UNREACH)\b|network timeout|error sending request/u,
    "The registry could not be reached. Check your network, and npm's registry and proxy settings.",
  ],
];

/**
 * @param {string} output
 * @param {import('./npm-settings.mjs').NpmSettings} [settings]
 */
export function suggestFix(output, { cafile } = {}) {
  // A warning may be about a request that succeeded later. pnpm wraps its errors inside a frame.
  const errors = output.replace(/^\W*WARN\b.*/gmu, '').replace(/[\s│]+/gu, ' ');
  // npm and pnpm both ignore a missing file silently.
  if (cafile && UNTRUSTED_CERTIFICATE.test(errors) && !existsSync(cafile))
    return `npm's cafile setting names ${cafile}, which does not exist. Run npm config set cafile FILE.`;
  return ADVICE.find(([pattern]) => pattern.test(errors))?.[1] ?? 'Fix the error above, then try again.';
}

/**
 * @param {string} text
 * @param {import('./npm-settings.mjs').NpmSettings} settings
 */
export function hideCredentials(text, settings) {
  let result = text.replace(/(?<=:\/\/)[^\s/]+@/gu, '***@').replace(/\bBasic [\w+/]{12,}=*/gu, 'Basic ***');
  for (const [key, secret] of Object.entries(settings)) {
    if (!/:_(?:authToken|auth|password)$/u.test(key)) continue;
    // pnpm may wrap a line in the middle of a token.
    const characters = [...secret].map((character) => `\\u{${character.codePointAt(0)?.toString(16)}}`);
    const pattern = characters.join('[\\s│]*');
    // A dummy token such as "x" also occurs inside ordinary words.
    result = result.replace(
      new RegExp(secret.length < 8 ? `(?<!\\w)${pattern}(?!\\w)` : pattern, 'gu'),
      '***',
    );
  }
  return result;
}
