import { MIN_CLUSTER_NATS_VERSION } from '@colonnade/contracts';
import type { ServerInfo } from '@nats-io/transport-node';
import { describeMaxPayloadFix } from '../max-payload.ts';

const MIN_NATS_VERSION = '2.11.0';

type Server = Pick<ServerInfo, 'version' | 'max_payload' | 'cluster'>;

/** Checks what a server announces about itself. These are warnings, because most work succeeds in spite of them. */
export function listServerWarnings(
  { version, max_payload, cluster }: Server,
  payloadBytes: number,
): string[] {
  const versionWarning = findNatsVersionProblem(version, Boolean(cluster));
  const payloadWarning = `max_payload is ${max_payload} bytes, so large secrets, events and audit records can fail: ${describeMaxPayloadFix(payloadBytes)}`;
  return [
    ...(versionWarning ? [versionWarning] : []),
    ...(max_payload < payloadBytes ? [payloadWarning] : []),
  ];
}

/** @returns why this version of nats-server is too old, if it is */
export function findNatsVersionProblem(version: string, isCluster: boolean): string | undefined {
  const minVersion = isCluster ? MIN_CLUSTER_NATS_VERSION : MIN_NATS_VERSION;
  const [release = '', prerelease] = version.split('-');
  const order = release.localeCompare(minVersion, 'en', { numeric: true });
  if (order > 0 || (order === 0 && prerelease === undefined)) return undefined;
  return isCluster
    ? `with ${version}, a change of leader can empty a copy of a stream: install ${minVersion} or later, and restart one server at a time`
    : `with ${version}, Colonnade cannot read events in batches or let entries expire: install ${minVersion} or later`;
}
