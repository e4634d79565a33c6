// Wraps and unwraps the root key with the transit engine of OpenBao or Vault, from standard input to standard output.
//   node transit.mjs wrap|unwrap MOUNT/KEY
//
//   BAO_ADDR         https://bao.example:8200. NODE_EXTRA_CA_CERTS names the file of a private CA
//   BAO_TOKEN_FILE   a file with a token, which unwrap renews; or else:
//   BAO_ROLE         signs in under this role with the token of the pod
//   BAO_AUTH_PATH    where that method is mounted (default: kubernetes)
//   BAO_JWT_FILE     the token of the pod (default: where "colonnade deploy files" projects it)
//   BAO_NAMESPACE    optional
//   RETRY_EXIT_CODE  set by crypto-kms for its regular check: the exit code for a failure that is safe to repeat
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';

const TIMEOUT_MS = 10_000;
/** Renewing or revoking must leave time for the rest, because crypto-kms waits only 30 seconds. */
const RENEW_TIMEOUT_MS = 4000;
const EXPIRY_WARNING_S = 14 * 86_400;
const LOOPBACK_HOSTS = ['localhost', '127.0.0.1', '[::1]'];
const UNTRUSTED_CERT_CODES = [
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
];

const {
  BAO_ADDR = '',
  BAO_TOKEN_FILE,
  BAO_ROLE,
  BAO_AUTH_PATH = 'kubernetes',
  BAO_JWT_FILE = '/var/run/secrets/colonnade/token',
  BAO_NAMESPACE,
  RETRY_EXIT_CODE = 1,
} = process.env;

const readText = async (file) => (await readFile(file, 'utf8')).trim();

function buildUrl(apiPath) {
  if (!URL.canParse(BAO_ADDR)) throw new Error('set BAO_ADDR, such as https://bao.example:8200');
  const url = new URL(`${BAO_ADDR.replace(/\/+$/u, '')}/v1/${apiPath}`);
  if (url.protocol === 'https:' || LOOPBACK_HOSTS.includes(url.hostname)) return url;
  throw new Error('BAO_ADDR must begin with https://, because the root key travels there');
}

/** Sends a POST, or a GET if there is no body. */
async function callApi(apiPath, body, token, timeoutMs = TIMEOUT_MS) {
  const headers = { 'content-type': 'application/json' };
  if (token) headers['x-vault-token'] = token;
  if (BAO_NAMESPACE) headers['x-vault-namespace'] = BAO_NAMESPACE;
  const response = await fetch(buildUrl(apiPath), {
    method: body ? 'POST' : 'GET',
    headers,
    body: JSON.stringify(body),
    // A redirect would take the token and the key to another server.
    redirect: 'error',
    signal: AbortSignal.timeout(timeoutMs),
  }).catch((error) => {
    if (UNTRUSTED_CERT_CODES.includes(error.cause?.code))
      throw new Error(
        `the certificate of ${BAO_ADDR} is not trusted: set NODE_EXTRA_CA_CERTS to the file of its CA`,
      );
    throw new Error(`${BAO_ADDR} did not answer: ${error.cause?.message ?? error.message}`);
  });
  if (response.ok) return response.status === 204 ? {} : await response.json();
  const { status } = response;
  const responseText = (await response.text()).trim().slice(0, 200);
  throw Object.assign(new Error(`${apiPath} answered ${status}: ${responseText}`), { status });
}

function getAdvice({ status }, verb) {
  if (status !== 403 || !BAO_TOKEN_FILE) return '';
  const advice = `. The token in ${BAO_TOKEN_FILE} may be revoked or expired, or its policy may not allow this`;
  return verb === 'wrap'
    ? advice
    : `${advice}. If "colonnade deploy" installed it, replace it in files/crypto-kms and apply`;
}

async function signIn() {
  if (BAO_TOKEN_FILE) return { client_token: await readText(BAO_TOKEN_FILE) };
  if (!BAO_ROLE) throw new Error('set BAO_TOKEN_FILE, or BAO_ROLE in Kubernetes');
  const jwt = await readText(BAO_JWT_FILE);
  const { auth } = await callApi(`auth/${BAO_AUTH_PATH}/login`, { role: BAO_ROLE, jwt });
  return auth;
}

/** Revokes the token of a sign-in, which could otherwise decrypt the root key for weeks. */
async function signOut({ client_token, accessor, num_uses }) {
  // A batch token has no accessor and cannot be revoked, and a single-use token is already spent.
  if (BAO_TOKEN_FILE || !accessor || num_uses === 1) return;
  await callApi('auth/token/revoke-self', {}, client_token, RENEW_TIMEOUT_MS).catch(({ message }) =>
    warn(`the token of the role ${BAO_ROLE} was not revoked: ${message}. Give the role the default policy`),
  );
}

function warn(text) {
  process.stderr.write(`root key warning: ${text.replaceAll('\n', ' ')}\n`);
}

/**
 * Renews the token.
 * @returns a warning if it is going to expire anyway
 */
async function renew(token) {
  const { data } = await callApi('auth/token/lookup-self', undefined, token, RENEW_TIMEOUT_MS);
  if (!data.expire_time) return undefined;
  // Ask for more than is allowed, to learn the token's maximum. A periodic token has none, and gets exactly one period.
  const renewed =
    data.renewable &&
    (await callApi('auth/token/renew-self', { increment: '8760h' }, token, RENEW_TIMEOUT_MS));
  const remainingS = renewed ? renewed.auth.lease_duration : data.ttl;
  if (remainingS > EXPIRY_WARNING_S || (renewed && remainingS === (data.period ?? data.creation_ttl)))
    return undefined;
  const expiresAt = new Date(Date.now() + remainingS * 1000).toISOString();
  return `the token in ${BAO_TOKEN_FILE} expires at ${expiresAt} and cannot be renewed beyond that. Replace it with a periodic token`;
}

async function main([verb, keyPath = '']) {
  const [, mount, key] = /^(.+)\/([^/]+)$/u.exec(keyPath) ?? [];
  if (!['wrap', 'unwrap'].includes(verb) || key === undefined)
    throw new Error('usage: wrap|unwrap MOUNT/KEY, such as transit/colonnade');
  const auth = await signIn();
  try {
    return await transform(verb, mount, key, auth.client_token);
  } finally {
    await signOut(auth);
  }
}

async function transform(verb, mount, key, token) {
  const input = await buffer(process.stdin);
  if (verb === 'wrap') {
    const { data } = await callApi(`${mount}/encrypt/${key}`, { plaintext: input.toString('base64') }, token);
    return data.ciphertext;
  }
  const { data } = await callApi(`${mount}/decrypt/${key}`, { ciphertext: String(input).trim() }, token);
  const warning =
    BAO_TOKEN_FILE &&
    (await renew(token).catch(({ message }) => `the token in ${BAO_TOKEN_FILE} was not renewed: ${message}`));
  if (warning) warn(warning);
  return Buffer.from(data.plaintext, 'base64');
}

try {
  process.stdout.write(await main(process.argv.slice(2)));
} catch (error) {
  process.stderr.write(`transit.mjs: ${error.message}${getAdvice(error, process.argv[2])}\n`);
  process.exitCode = Number(RETRY_EXIT_CODE);
}
