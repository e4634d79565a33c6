import { isIP } from 'node:net';
import { connect } from 'node:tls';
import { toColonnadeError } from '@colonnade/contracts';
import type { KubeClient, KubeList, KubeObject } from '../kube/client.ts';
import { sha256Hex } from '../rules/certificates.ts';
import { coversHost, parseLeafCertificate } from '../rules/leaf-certificate.ts';
import type { IngressTlsSpec } from '../spec.ts';
import type { HostCertificateResult, ServedCertificateStatus } from '../status.ts';

/** Selects the hosts whose Ingress uses the source Secret or a target Secret in `namespaces`. */
export type HostCheckRequest = { spec: IngressTlsSpec; namespaces: readonly string[]; expected: string };

type Ingress = KubeObject & {
  spec?: {
    tls?: readonly { hosts?: readonly string[]; secretName?: string }[];
    rules?: readonly { host?: string }[];
  };
  status?: { loadBalancer?: { ingress?: readonly { ip?: string; hostname?: string }[] } };
};

const HANDSHAKE_TIMEOUT_MS = 5000;
const CONCURRENCY = 16;
const MAX_CHECKED_HOSTS = 5000;
const MAX_REPORTED_HOSTS = 100;

/**
 * Connects to each ingress host and compares its certificate with the source. Failures are returned rather than thrown.
 */
export async function checkHosts(
  client: KubeClient,
  check: HostCheckRequest,
  stop: AbortSignal,
): Promise<ServedCertificateStatus> {
  const {
    spec: { verify },
    expected,
  } = check;
  const allHosts: HostCertificateResult[] = verify.hosts.map((host) => ({
    namespace: '',
    host,
    address: verify.address ?? host,
  }));
  let error: string | undefined;
  try {
    for await (const host of listHosts(client, check, stop)) allHosts.push(host);
  } catch (cause) {
    const { code, message } = toColonnadeError(cause);
    error =
      code === 'forbidden'
        ? 'tls-rotator is not allowed to list Ingresses; run: kubectl apply -f rbac.yaml'
        : message;
  }
  if (allHosts.length > MAX_CHECKED_HOSTS)
    error = `only ${MAX_CHECKED_HOSTS} of ${allHosts.length} hosts are checked`;
  const hosts = allHosts.slice(0, MAX_CHECKED_HOSTS);
  const queue = hosts.values();
  const runWorker = async () => {
    for (const host of queue) if (!stop.aborted) Object.assign(host, await handshake(host, verify.port));
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, runWorker));
  const {
    other = [],
    unnamed = [],
    unreachable = [],
    matching = [],
  } = Object.groupBy(hosts, ({ fingerprint, error: hostError }) => {
    if (fingerprint === undefined) return 'unreachable';
    if (fingerprint !== expected) return 'other';
    return hostError === undefined ? 'matching' : 'unnamed';
  });
  return {
    expected,
    matching: matching.length,
    other: other.length + unnamed.length,
    unreachable: unreachable.length,
    hosts: [...other, ...unnamed, ...unreachable, ...matching].slice(0, MAX_REPORTED_HOSTS),
    ...(error === undefined ? {} : { error }),
  };
}

async function* listHosts(
  client: KubeClient,
  { spec, namespaces }: HostCheckRequest,
  signal: AbortSignal,
): AsyncGenerator<HostCertificateResult> {
  const { sourceSecretRef: source, secretName, verify } = spec;
  const secrets = new Set([
    `${source.namespace}/${source.name}`,
    ...namespaces.map((name) => `${name}/${secretName}`),
  ]);
  let continueToken = '';
  do {
    const page = await client.request<KubeList<Ingress>>('GET', '/apis/networking.k8s.io/v1/ingresses', {
      query: { limit: '500', continue: continueToken },
      signal,
    });
    for (const ingress of page.items) yield* listIngressHosts(ingress, secrets, verify.address);
    continueToken = page.metadata.continue ?? '';
  } while (continueToken !== '');
}

/**
 * Lists the hosts to check. Their addresses come from the ingress controller and never from DNS, because any tenant can
 * put any host in an Ingress.
 */
function listIngressHosts(
  { metadata, spec, status }: Ingress,
  secrets: ReadonlySet<string>,
  fixedAddress: string | undefined,
): HostCertificateResult[] {
  const { namespace = '' } = metadata;
  const ruleHosts = (spec?.rules ?? []).flatMap(({ host }) => host ?? []);
  const names = (spec?.tls ?? []).flatMap(({ secretName, hosts = ruleHosts }) =>
    secrets.has(`${namespace}/${secretName}`) ? hosts : [],
  );
  const publishedAddresses = (status?.loadBalancer?.ingress ?? []).flatMap(
    ({ ip, hostname }) => ip ?? hostname ?? [],
  );
  const addresses =
    fixedAddress === undefined && publishedAddresses.length > 0 ? publishedAddresses : [fixedAddress ?? ''];
  return [...new Set(names)].flatMap((host) => addresses.map((address) => ({ namespace, host, address })));
}

/** Nothing is sent after the handshake, so the certificate need not be trusted. */
async function handshake(
  { host, address }: HostCertificateResult,
  port: number,
): Promise<Pick<HostCertificateResult, 'fingerprint' | 'error'>> {
  if (address === '') return { error: 'the Ingress has no address in its status: set spec.verify.address' };
  const servername = isIP(host) === 0 ? host.replace('*', 'wildcard') : '';
  const socket = connect({ host: address, port, servername, rejectUnauthorized: false });
  const timer = setTimeout(() => socket.destroy(new Error('no answer')), HANDSHAKE_TIMEOUT_MS);
  try {
    await new Promise((resolve, reject) => socket.on('secureConnect', resolve).on('error', reject));
    const { raw } = socket.getPeerCertificate();
    const isCovered = coversHost(parseLeafCertificate(raw) ?? { hosts: [] }, host);
    return {
      fingerprint: sha256Hex(raw),
      ...(isCovered ? {} : { error: 'the certificate does not name this host' }),
    };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return { error: `port ${port}: ${code ?? message}` };
  } finally {
    clearTimeout(timer);
    socket.destroy();
  }
}
