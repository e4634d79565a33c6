import { BlockList, isIP } from 'node:net';
import { posix } from 'node:path';
import { ColonnadeError, toColonnadeError, zStringMap } from '@colonnade/contracts';
import { commaSeparated, networkAddress } from '@colonnade/service-kit';
import { z } from 'zod';
import type { KubeObject } from './kube/client.ts';

/** Kubernetes naming rules. The CRD enforces the same rules when a resource is applied. */
const zName = z.string().regex(/^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$/u);
const zNamespace = z.string().regex(/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/u);
const zDataKey = z.string().regex(/^[-._a-zA-Z0-9]{1,253}$/u);
/** An absolute path with only plain characters and no `..`, so that it needs no quoting or resolving. */
const zNodePath = z
  .string()
  .max(512)
  .regex(/^(\/[A-Za-z0-9_][A-Za-z0-9._-]*)+$/u);
const zHost = z.string().regex(/^[A-Za-z0-9]([A-Za-z0-9.:-]{0,251}[A-Za-z0-9])?$/u);
const zUser = z.string().regex(/^[a-z_][a-z0-9_-]{0,31}$/u);
const zPort = z.int().min(1).max(65_535);
const zSeconds = (min: number, max: number) => z.int().min(min).max(max);
const zKeyRef = (name: string, key: string) =>
  z.strictObject({ name: zName.default(name), key: zDataKey.default(key) }).prefault({});

const zSsh = z.strictObject({
  user: zUser.default('root'),
  port: zPort.default(22),
  keySecretRef: zKeyRef('tls-rotator-ssh', 'ssh-privatekey'),
  knownHostsSecretRef: zKeyRef('tls-rotator-known-hosts', 'known_hosts'),
});

const zRequirement = z.strictObject({
  key: z.string(),
  operator: z.enum(['In', 'NotIn', 'Exists', 'DoesNotExist']),
  values: z.array(z.string()).optional(),
});

const zSelector = z.strictObject({
  matchLabels: zStringMap.optional(),
  matchExpressions: z.array(zRequirement).optional(),
});

const zVerify = z.strictObject({
  enabled: z.boolean().default(true),
  address: zHost.optional(),
  port: zPort.default(443),
  hosts: z.array(zHost).default([]),
  graceSeconds: zSeconds(0, 86_400).default(300),
});

const zNodes = z
  .strictObject({
    matchLabels: zStringMap.optional(),
    list: z
      .array(z.strictObject({ name: zName, address: zHost }))
      .min(1)
      .max(32)
      .optional(),
  })
  .refine(
    ({ matchLabels, list }) => (matchLabels === undefined) !== (list === undefined),
    'set either matchLabels or list',
  );

const zRestart = z.strictObject({
  manifestPath: zNodePath.default('/etc/kubernetes/manifests/kube-apiserver.yaml'),
  minimumWaitSeconds: zSeconds(0, 600).default(20),
  stopTimeoutSeconds: zSeconds(1, 600).default(120),
  readyTimeoutSeconds: zSeconds(1, 1800).default(300),
  allowDowntime: z.boolean().default(false),
});

const zReload = z
  .strictObject({
    enabled: z.boolean().default(false),
    configPath: zNodePath.default('/etc/kubernetes/authentication-config.yaml'),
    issuerURL: z
      .string()
      .max(512)
      .regex(/^https:\/\/[^\s]+$/u)
      .optional(),
    timeoutSeconds: zSeconds(1, 1800).default(180),
    restartWithoutMetric: z.boolean().default(false),
  })
  .refine(({ enabled, issuerURL }) => !enabled || issuerURL !== undefined, 'enabled needs issuerURL');

const zOidc = z
  .strictObject({
    enabled: z.boolean().default(false),
    caKey: zDataKey.default('ca.crt'),
    destCAPath: zNodePath.default('/etc/kubernetes/pki/ingress-ca.crt'),
    writeKey: z
      .strictObject({
        enabled: z.boolean().default(false),
        key: zDataKey.default('ca.key'),
        path: zNodePath.default('/etc/kubernetes/pki/ingress-ca.key'),
      })
      .prefault({}),
    dropOldCAAfterSeconds: zSeconds(0, 31_536_000).default(86_400),
    nodes: zNodes.prefault({ matchLabels: { 'node-role.kubernetes.io/control-plane': '' } }),
    ssh: zSsh.optional(),
    apiServer: z
      .strictObject({ port: zPort.default(6443), serverName: zHost.default('kubernetes.default.svc') })
      .prefault({}),
    restart: zRestart.prefault({}),
    reload: zReload.prefault({}),
  })
  .transform((oidc) => (oidc.enabled ? { ...oidc, ssh: oidc.ssh ?? zSsh.parse({}) } : oidc));

/** The spec of an IngressTLS. crd.yaml has the same fields and defaults, and may be stricter. */
export const zIngressTlsSpec = z.strictObject({
  sourceSecretRef: z.strictObject({ namespace: zNamespace, name: zName }),
  secretName: zName.default('ingress-tls'),
  namespaces: z
    .array(z.union([z.literal('*'), zNamespace]))
    .min(1)
    .max(1024)
    // The CRD allows this field to be omitted only if there is a selector.
    .default(['*']),
  excludeNamespaces: z.array(z.string()).optional(),
  namespaceSelector: zSelector.optional(),
  verify: zVerify.prefault({}),
  createIfMissing: z.boolean().default(false),
  deletionPolicy: z.enum(['Retain', 'Delete']).default('Retain'),
  paused: z.boolean().default(false),
  apiServerOIDC: zOidc.prefault({}),
});

export type IngressTlsSpec = z.infer<typeof zIngressTlsSpec>;
export type OidcSpec = IngressTlsSpec['apiServerOIDC'];
export type IngressTls = KubeObject & { spec: unknown; status?: unknown };

/**
 * The limits that the operator places on every IngressTLS. Without them, an IngressTLS is as powerful as root on the
 * control plane.
 */
export type Allowlist = {
  sourceNamespaces: readonly string[];
  pathPrefixes: readonly string[];
  nodeAddresses: { check(address: string): boolean };
};

/**
 * Parses the spec, applies its defaults, and checks it against what the rotator's settings allow.
 * @throws ColonnadeError `unprocessable`, or `forbidden` naming the setting that would allow it
 */
export function parseAllowedSpec(object: IngressTls, allowed: Allowlist): IngressTlsSpec {
  const spec = parseSpec(object);
  const { namespace } = spec.sourceSecretRef;
  if (!allowed.sourceNamespaces.includes(namespace))
    throw new ColonnadeError('forbidden', `ALLOWED_SOURCE_NAMESPACES does not list ${namespace}`);
  if (spec.apiServerOIDC.enabled) assertNodeWorkAllowed(spec.apiServerOIDC, allowed);
  return spec;
}

/** Why something was refused, as a machine-readable reason and a human-readable message. */
export type RotationRefusal = { reason: string; message: string };

/** Like `parseAllowedSpec`, but returns a refusal instead of throwing. */
export function validateSpec(
  object: IngressTls,
  allowed: Allowlist,
): { spec: IngressTlsSpec; refused?: undefined } | { spec?: undefined; refused: RotationRefusal } {
  try {
    return { spec: parseAllowedSpec(object, allowed) };
  } catch (error) {
    const { code, message } = toColonnadeError(error);
    return { refused: { reason: code === 'forbidden' ? 'NotAllowed' : 'SpecInvalid', message } };
  }
}

/**
 * Parses the spec and applies its defaults, without checking whether it is allowed.
 * @throws ColonnadeError `unprocessable`
 */
export function parseSpec(object: IngressTls): IngressTlsSpec {
  const result = zIngressTlsSpec.safeParse(object.spec);
  if (!result.success) {
    const problems = result.error.issues
      .slice(0, 10)
      .map(({ path, message }) => `spec.${path.join('.')}: ${message}`);
    throw new ColonnadeError('unprocessable', problems.join('; '));
  }
  return result.data;
}

/**
 * Checks that the spec's node paths and addresses are allowed.
 * @throws ColonnadeError `unprocessable`, `forbidden`
 */
function assertNodeWorkAllowed(oidc: OidcSpec, allowed: Allowlist): void {
  const { writeKey, restart, nodes } = oidc;
  const file = getCaFilePath(oidc);
  const writtenPaths = writeKey.enabled ? [file, writeKey.path] : [file];
  for (const path of [...writtenPaths, restart.manifestPath]) assertPathAllowed(path, allowed);
  if (writeKey.enabled && writeKey.path === file)
    throw new ColonnadeError(
      'unprocessable',
      'spec.apiServerOIDC.writeKey.path is the same as the CA file: choose another path',
    );
  for (const path of writtenPaths) assertPathNotReserved(path, restart.manifestPath);
  for (const { address } of nodes.list ?? []) assertAddressAllowed(address, allowed);
}

/** Whether `assertNodeWorkAllowed` would pass. */
export function isNodeWorkAllowed(oidc: OidcSpec, allowed: Allowlist): boolean {
  try {
    assertNodeWorkAllowed(oidc, allowed);
    return true;
  } catch {
    return false;
  }
}

/** Rejects paths in the manifest folder, whose files the kubelet runs as root, and in our own working folder. */
function assertPathNotReserved(path: string, manifestPath: string): void {
  const manifestDir = posix.dirname(manifestPath);
  const workDir = posix.join(posix.dirname(manifestDir), 'colonnade-tls');
  if (![manifestDir, workDir].some((folder) => path.startsWith(`${folder}/`))) return;
  throw new ColonnadeError(
    'unprocessable',
    `spec.apiServerOIDC: ${path} is in the folder of the manifest or in colonnade-tls. Both are reserved: choose another path`,
  );
}

/** Returns the path of the node file that holds the CA: a bundle, or a configuration that embeds it. */
export function getCaFilePath({ destCAPath, reload }: OidcSpec): string {
  return reload.enabled ? reload.configPath : destCAPath;
}

/** Validates a path that was read from a node's journal. */
export function isAllowedFile(path: string, { pathPrefixes }: Allowlist): boolean {
  return zNodePath.safeParse(path).success && pathPrefixes.some((prefix) => path.startsWith(prefix));
}

function assertPathAllowed(path: string, { pathPrefixes }: Allowlist): void {
  if (pathPrefixes.some((prefix) => path.startsWith(prefix))) return;
  throw new ColonnadeError('forbidden', `ALLOWED_NODE_PATHS does not allow ${path}`);
}

/** @throws ColonnadeError `forbidden` */
export function assertAddressAllowed(address: string, { nodeAddresses }: Allowlist): void {
  if (nodeAddresses.check(address)) return;
  throw new ColonnadeError('forbidden', `ALLOWED_NODE_ADDRESSES does not allow ${address}`);
}

/**
 * Parses the allowed node addresses from a list such as `10.0.0.0/24,fd00::/64,10.1.0.7`. Host names are rejected,
 * because DNS could change what they point to.
 * @throws Error naming the invalid entry
 */
export function parseAllowedAddresses(text: string): { check(address: string): boolean } {
  const list = new BlockList();
  for (const network of commaSeparated(networkAddress)(text)) {
    const [address = '', bits] = network.split('/');
    const family = isIP(address) === 4 ? 'ipv4' : 'ipv6';
    if (bits === undefined) list.addAddress(address, family);
    else list.addSubnet(address, Number(bits), family);
  }
  return {
    check(address) {
      const version = isIP(address);
      return version !== 0 && list.check(address, version === 4 ? 'ipv4' : 'ipv6');
    },
  };
}
