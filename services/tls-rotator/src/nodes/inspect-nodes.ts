import { isIP } from 'node:net';
import { ColonnadeError, toColonnadeError } from '@colonnade/contracts';
import {
  type KubeClient,
  type KubeList,
  type KubeNode,
  type KubeSecret,
  secretPath,
  undefinedIfNotFound,
} from '../kube/client.ts';
import { sha256Hex } from '../rules/certificates.ts';
import { MISSING_FILE_HASH, type NodeFacts, type NodeJournal } from '../rules/node-facts.ts';
import type { NodePlan } from '../rules/node-state-machine.ts';
import {
  type Allowlist,
  assertAddressAllowed,
  isAllowedFile,
  type OidcSpec,
  type RotationRefusal,
} from '../spec.ts';
import type { SshTarget } from '../ssh/connection.ts';
import { parseKnownHosts } from '../ssh/known-hosts.ts';
import type { ApiServerState } from './api-server.ts';
import { type NodePlanInput, planNode, type RolloutPlanJob } from './plan-node.ts';
import { getNodePaths, type NodeAddress, type NodeSession, type NodeSessionAccess } from './session.ts';

/**
 * Returns a spec's nodes sorted by name: either the listed ones, or those with matching labels at their internal
 * addresses.
 * @throws ColonnadeError `not_found` if there are none, or `forbidden` if the rotator's settings do not allow one of
 * them
 */
async function findNodes(
  client: KubeClient,
  { nodes }: OidcSpec,
  allowed: Allowlist,
): Promise<NodeAddress[]> {
  const addresses = nodes.list ?? (await listNodesByLabels(client, nodes.matchLabels ?? {}));
  if (addresses.length === 0)
    throw new ColonnadeError('not_found', 'no node matches the labels in spec.apiServerOIDC.nodes');
  for (const { address } of addresses) assertAddressAllowed(address, allowed);
  return [...addresses].sort((a, b) => (a.name < b.name ? -1 : 1));
}

async function listNodesByLabels(
  client: KubeClient,
  labels: Readonly<Record<string, string>>,
): Promise<NodeAddress[]> {
  const labelSelector = Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');
  const { items } = await client.request<KubeList<KubeNode>>('GET', '/api/v1/nodes', {
    query: { labelSelector },
  });
  return items.map(({ metadata, status }) => {
    const internal = status?.addresses?.find(
      ({ type, address }) => type === 'InternalIP' && isIP(address) !== 0,
    );
    if (internal === undefined)
      throw new ColonnadeError('unprocessable', `node ${metadata.name} has no InternalIP`);
    return { name: metadata.name, address: internal.address };
  });
}

/**
 * Reads the SSH key and the pinned host keys from Secrets in the rotator's own namespace.
 * @throws ColonnadeError `not_found` if a Secret or key is missing, with the command that creates it
 */
async function readSshAccess(
  client: KubeClient,
  { ssh }: OidcSpec,
  namespace: string,
): Promise<Omit<SshTarget, 'host'>> {
  if (ssh === undefined) throw new ColonnadeError('unprocessable', 'spec.apiServerOIDC.ssh is missing');
  const { keySecretRef: key, knownHostsSecretRef: hosts } = ssh;
  const formatCreateCommand = (name: string, field: string) =>
    `kubectl -n ${namespace} create secret generic ${name} --from-file=${field}=FILE`;
  const privateKey = await readSecretField(client, namespace, key, formatCreateCommand(key.name, key.key));
  const knownHostsText = await readSecretField(
    client,
    namespace,
    hosts,
    `ssh-keyscan -p ${ssh.port} NODES > FILE, verify the keys, then ${formatCreateCommand(hosts.name, hosts.key)}`,
  );
  return { port: ssh.port, user: ssh.user, privateKey, knownHosts: parseKnownHosts(knownHostsText) };
}

async function readSecretField(
  client: KubeClient,
  namespace: string,
  { name, key }: { name: string; key: string },
  command: string,
): Promise<string> {
  const secret = await client
    .request<KubeSecret>('GET', secretPath(namespace, name))
    .catch(undefinedIfNotFound);
  const encoded = secret?.data?.[key];
  if (encoded) return Buffer.from(encoded, 'base64').toString('utf8');
  throw new ColonnadeError(
    'not_found',
    `there is no ${key} in the Secret ${namespace}/${name}; create it with: ${command}`,
  );
}

/** The state of a node at the start of a pass. */
export type NodeInspection = ApiServerState & {
  node: NodeAddress;
  session: NodeSession;
  /** Undefined if the node could not be inspected, in which case `failure` says why. */
  facts: NodeFacts | undefined;
  failure: string | undefined;
  plan: (NodePlan & { bundle: string }) | undefined;
  /** How to reach the node. If work is in progress, the CA path is the one that the work started with. */
  access: NodeSessionAccess;
  /** The SHA-256 of the API server's loaded configuration, or undefined if it reports none. */
  loaded: string | undefined;
};

type InspectedState = NodePlanInput & ApiServerState & Pick<NodeInspection, 'access'>;

/**
 * Inspects one node. Work in progress continues on the file that it started with, even if the spec has changed, because
 * the backup is a copy of that file.
 */
async function inspectNode(
  session: NodeSession,
  requestedAccess: NodeSessionAccess,
  { reload }: OidcSpec,
  allowed: Allowlist,
): Promise<InspectedState> {
  let access = requestedAccess;
  let facts = await session.readFacts(access);
  const { file, apply } = facts.journal ?? {};
  const originalFile = file === undefined || file === access.paths.ca ? undefined : file;
  if (originalFile !== undefined) {
    if (!isAllowedFile(originalFile, allowed))
      throw new ColonnadeError(
        'forbidden',
        `work on ${originalFile} has already started, but ALLOWED_NODE_PATHS does not allow that path`,
      );
    access = { ...requestedAccess, paths: { ...requestedAccess.paths, ca: originalFile } };
    facts = await session.readFacts(access);
  }
  const currentText = facts.ca === undefined ? '' : await session.readCa(access);
  if (facts.ca !== undefined && sha256Hex(currentText) !== facts.ca.hash)
    throw new ColonnadeError(
      'unavailable',
      `${access.paths.ca} changed while it was being read, or is too large to read`,
    );
  const trusted =
    facts.journal === undefined
      ? currentText
      : await readPreviouslyTrusted(session, access, facts.journal, currentText);
  const server = await session.inspectServer(access);
  const loaded =
    server.ready && (reload.enabled || apply === 'reload')
      ? await session.fetchLoadedHash(access)
      : undefined;
  return { access, facts, currentText, trusted, ...server, loaded, originalFile };
}

/**
 * Returns the CAs that the node trusted before work started, which cover every certificate being served. CAs added
 * since then are left out, because the API server may be rejecting one of them.
 */
async function readPreviouslyTrusted(
  session: NodeSession,
  access: NodeSessionAccess,
  { previous }: NodeJournal,
  currentText: string,
): Promise<string> {
  const backup = await session.readPrevious(access);
  return previous === MISSING_FILE_HASH || sha256Hex(backup) === previous ? backup : currentText;
}

/**
 * Finds a spec's nodes and inspects them all concurrently. An unreachable node is returned without facts.
 * @param namespace the rotator's namespace
 * @throws ColonnadeError from `findNodes` and `readSshAccess`
 */
export async function inspectNodes(
  { client, allowed, namespace }: { client: KubeClient; allowed: Allowlist; namespace: string },
  job: RolloutPlanJob,
  getSession: (node: NodeAddress) => NodeSession,
): Promise<NodeInspection[]> {
  const { oidc } = job;
  const nodes = await findNodes(client, oidc, allowed);
  const ssh = await readSshAccess(client, oidc, namespace);
  const { ca, authorization } = await client.credentials();
  const access: NodeSessionAccess = {
    ssh,
    paths: getNodePaths(oidc),
    probe: { ...oidc.apiServer, ca, authorization },
  };
  const inspect = async (session: NodeSession): Promise<NodeInspection> => {
    const { node } = session;
    try {
      const snapshot = await inspectNode(session, access, oidc, allowed);
      return { node, session, ...snapshot, failure: undefined, plan: planNode(job, snapshot) };
    } catch (cause) {
      const error = toColonnadeError(cause);
      const emptyState = { facts: undefined, ready: false, loaded: undefined, plan: undefined };
      return {
        node,
        session,
        access,
        failure: error.message,
        obstacle: classifyInspectionError(error),
        ...emptyState,
      };
    }
  };
  return Promise.all(nodes.map(getSession).map(inspect));
}

/** Classifies an inspection error that needs an operator. Returns undefined if the error may be temporary. */
function classifyInspectionError({
  code,
  field,
  message,
  retryable,
}: ColonnadeError): RotationRefusal | undefined {
  if (retryable || code === 'internal') return undefined;
  if (code === 'unauthorized' || field === 'privateKey') return { reason: 'SSHKeyRefused', message };
  return { reason: field === 'knownHosts' ? 'HostKeyRefused' : 'NodeUnusable', message };
}
