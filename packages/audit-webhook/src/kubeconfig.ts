import { readFileSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import { type Value, valueFromYaml } from '@colonnade/value';
import { z } from 'zod';
import { readTlsMaterial, type TlsMaterial } from './tls-material.ts';

/** The webhook's address and connection settings, read from a kubeconfig file. */
export type WebhookTarget = {
  url: URL;
  proxyUrl?: string;
  /** Set if credentials will be sent without TLS, which a kube-apiserver never does. */
  hasCleartextCredentials?: true;
  /** Absent for `http://`. */
  tls?: TlsMaterial;
  /**
   * Returns the `Authorization` header, rereading a token file on each call because tokens rotate. Throws if the file
   * yields no token.
   */
  authorization: () => string | undefined;
};

const MAX_FILE_BYTES = 1024 * 1024;
const CONFLICTING_CREDENTIALS = 'a token and a username are mutually exclusive';

const zCluster = z.object({
  server: z.string(),
  'certificate-authority': z.string().optional(),
  'certificate-authority-data': z.string().optional(),
  'tls-server-name': z.string().optional(),
  'insecure-skip-tls-verify': z.boolean().optional(),
  'proxy-url': z
    .string()
    .regex(/^(?:https?:\/\/.+)?$/u, 'must be an http:// or https:// proxy URL')
    .refine((url) => url === '' || URL.canParse(url), 'is not a URL')
    .optional(),
});
const zUser = z.object({
  token: z.string().optional(),
  tokenFile: z.string().optional(),
  'client-certificate': z.string().optional(),
  'client-certificate-data': z.string().optional(),
  'client-key': z.string().optional(),
  'client-key-data': z.string().optional(),
  username: z.string().optional(),
  password: z.string().optional(),
  exec: z.undefined('credential plugins are not supported').optional(),
  'auth-provider': z.undefined('authentication providers are not supported').optional(),
});
const zNamedList = <T extends z.ZodType<{ name: string }>>(itemSchema: T) =>
  z
    .array(itemSchema)
    .refine(
      (items) => new Set(items.map(({ name }) => name)).size === items.length,
      'a name is listed twice',
    );
const zKubeconfig = z.object({
  apiVersion: z.literal('v1').optional(),
  kind: z.literal('Config').optional(),
  'current-context': z.string().optional(),
  contexts: zNamedList(
    z.object({ name: z.string(), context: z.object({ cluster: z.string(), user: z.string().optional() }) }),
  ),
  clusters: zNamedList(z.object({ name: z.string(), cluster: zCluster })),
  users: zNamedList(z.object({ name: z.string(), user: zUser.nullish() })).nullish(),
});
type Cluster = z.infer<typeof zCluster>;
type User = z.infer<typeof zUser>;

/**
 * Reads the current context's cluster and user from a kubeconfig file, as `--audit-webhook-config-file` does. Relative
 * paths are resolved against the file's directory.
 * @throws ColonnadeError `misconfigured`, which names the problem but never a credential
 */
export function readKubeconfig(file: string): WebhookTarget {
  const config = parseKubeconfigFile(file);
  const { cluster, user } = resolveCurrentContext(file, config);
  const configError = (text: string) => new ColonnadeError('misconfigured', `${file}: ${text}`);
  if (!URL.canParse(cluster.server)) throw configError('server is not a URL');
  const url = new URL(cluster.server);
  if (url.protocol !== 'https:' && url.protocol !== 'http:')
    throw configError('server must be http:// or https://');
  if (user.token && (user.username || user.password)) throw configError(CONFLICTING_CREDENTIALS);
  const authorization = createAuthorizationGetter(file, user);
  const tls = readTlsMaterial(file, { cluster, user, isUsed: url.protocol === 'https:' });
  // Without TLS, client-go does not read the token, so a missing one is only reported on the first delivery.
  const proxyUrl = cluster['proxy-url'];
  const target = { url, authorization, ...(proxyUrl && { proxyUrl }) };
  if (tls === undefined)
    return user.token || user.tokenFile || user.username
      ? { ...target, hasCleartextCredentials: true }
      : target;
  if (user.tokenFile && user.username) throw configError(CONFLICTING_CREDENTIALS);
  try {
    authorization();
  } catch {
    throw configError(`tokenFile ${user.tokenFile} is unreadable or empty`);
  }
  return { ...target, tls };
}

function parseKubeconfigFile(file: string): z.infer<typeof zKubeconfig> {
  let tree: Value;
  try {
    tree = valueFromYaml(decodeTextFile(readFileSync(file), file), { maxBytes: MAX_FILE_BYTES });
  } catch (cause) {
    if (cause instanceof ColonnadeError) throw cause;
    throw new ColonnadeError('misconfigured', `${file} is not a readable kubeconfig file`, { cause });
  }
  const result = zKubeconfig.safeParse(tree);
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  throw new ColonnadeError(
    'misconfigured',
    `${file}: ${issue?.path.join('.') || 'the document'}: ${issue?.message}`,
  );
}

function resolveCurrentContext(
  file: string,
  config: z.infer<typeof zKubeconfig>,
): { cluster: Cluster; user: User } {
  const configError = (text: string) => new ColonnadeError('misconfigured', `${file}: ${text}`);
  const name = config['current-context'];
  if (!name) throw configError('current-context is missing');
  const context = config.contexts.find((entry) => entry.name === name)?.context;
  if (context === undefined) throw configError('current-context refers to an undefined context');
  const cluster = config.clusters.find((entry) => entry.name === context.cluster)?.cluster;
  if (cluster === undefined) throw configError('the context refers to an undefined cluster');
  if (!context.user) return { cluster, user: {} };
  const userEntry = config.users?.find((entry) => entry.name === context.user);
  if (userEntry === undefined) throw configError('the context refers to an undefined user');
  return { cluster, user: userEntry.user ?? {} };
}

function createAuthorizationGetter(file: string, user: User): WebhookTarget['authorization'] {
  const { token, tokenFile, username, password } = user;
  if (tokenFile) {
    const tokenPath = path.resolve(path.dirname(file), tokenFile);
    return () => `Bearer ${readToken(tokenPath, token)}`;
  }
  if (token) return () => `Bearer ${token}`;
  if (!username) return () => undefined;
  const basic = Buffer.from(`${username}:${password ?? ''}`).toString('base64');
  return () => `Basic ${basic}`;
}

/**
 * As in client-go, the token file takes precedence, and the inline token is the fallback if the file is unreadable or
 * empty.
 */
function readToken(tokenPath: string, fallbackToken: string | undefined): string {
  try {
    const token = decodeTextFile(readFileSync(tokenPath), tokenPath).trim();
    if (token !== '') return token;
  } catch (error) {
    if (!fallbackToken) throw error;
  }
  if (fallbackToken) return fallbackToken;
  throw new Error('the token file is empty');
}
