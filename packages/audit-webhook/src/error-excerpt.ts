import { unescape as decodePercents } from 'node:querystring';
import type { WebhookTarget } from './kubeconfig.ts';

/** How much of an error's body to read. It is well beyond the excerpt, so that a credential at the cut is recognized. */
export const ERROR_BODY_BYTES = 2048;
const EXCERPT_CHARS = 300;
/** Any part of a credential that is this long is hidden, because a server may quote only its beginning. */
const FRAGMENT_CHARS = 8;
const SECRET_PARAMETER = /pass|pwd|token|key|secret|sig|auth|code/iu;
/** Some receivers have a token in their path, or in a parameter with an unusual name. */
const TOKEN_LIKE = /^\S{16,}$/u;

/**
 * Returns the start of an error's body as one line, without the credentials that the request carried.
 * @param authorization the header that was sent
 */
export function buildErrorExcerpt(
  body: string,
  target: Pick<WebhookTarget, 'url' | 'proxyUrl'>,
  authorization: string | undefined,
): string {
  const isHidden = new Array<boolean>(body.length).fill(false);
  for (const credential of listCredentials(target, authorization)) {
    const length = Math.min(credential.length, FRAGMENT_CHARS);
    for (let start = 0; start < EXCERPT_CHARS && start + length <= body.length; start += 1)
      if (credential.includes(body.slice(start, start + length))) isHidden.fill(true, start, start + length);
  }
  const shown = body
    .slice(0, EXCERPT_CHARS)
    .split('')
    .map((char, index) => {
      if (!isHidden[index]) return char;
      return isHidden[index - 1] ? '' : '[hidden]';
    });
  const line = shown
    .join('')
    .toWellFormed()
    .replaceAll(/[\s\p{C}]+/gu, ' ')
    .trim();
  return body.length > EXCERPT_CHARS ? `${line}…` : line;
}

/** Lists each credential in the forms in which a server might repeat it. */
function listCredentials(
  { url, proxyUrl }: Pick<WebhookTarget, 'url' | 'proxyUrl'>,
  authorization = '',
): Set<string> {
  const headerValue = authorization.slice(authorization.indexOf(' ') + 1);
  const logins = [url, ...(proxyUrl === undefined ? [] : [new URL(proxyUrl)])]
    .filter(({ username, password }) => username !== '' || password !== '')
    .map(({ username, password }) => decodePercents(`${username}:${password}`));
  if (authorization.startsWith('Basic ')) logins.push(Buffer.from(headerValue, 'base64').toString());
  const credentials = [
    headerValue,
    // Without a password, the user's name is the credential.
    ...logins.flatMap((login) => [
      login.slice(login.indexOf(':') + 1) || login.slice(0, -1),
      Buffer.from(login).toString('base64'),
    ]),
    ...[...url.searchParams].flatMap(([name, value]) =>
      SECRET_PARAMETER.test(name) || TOKEN_LIKE.test(value) ? value : [],
    ),
    ...url.pathname.split('/').filter((segment) => TOKEN_LIKE.test(segment)),
  ];
  return new Set(
    credentials
      .filter((text) => text !== '')
      .flatMap((text) => [text, encodeURIComponent(text.toWellFormed()), JSON.stringify(text).slice(1, -1)]),
  );
}
