import { LEAST_CLUSTER_NATS } from '@colonnade/contracts';
import type { ServerInfo } from '@nats-io/transport-node';
import { raiseMaxPayload } from '../max-payload.ts';

const MIN_NATS_VERSION = '2.11.0';

type Server = Pick<ServerInfo, 'version' | 'max_payload' | 'cluster'>;

/** Judges what a server announces about itself. These are warnings, because most work succeeds in spite of them. */
export function judgeServer({ version, max_payload, cluster }: Server, payloadBytes: number): string[] {
  const versionWarning = judgeVersion(version, Boolean(cluster));
  const payloadWarning = `max_payload is ${max_payload} bytes, so large secrets, events and audit records can fail: ${raiseMaxPayload(payloadBytes)}`;
  return [
    ...(versionWarning ? [versionWarning] : []),
    ...(max_payload < payloadBytes ? [payloadWarning] : []),
  ];
}

/** @returns why this version of nats-server is too old, if it is */
export function judgeVersion(version: string, isCluster: boolean): string | undefined {
  const minVersion = isCluster ? LEAST_CLUSTER_NATS : MIN_NATS_VERSION;
  const [release = '', prerelease] = version.split('-');
  const order = release.localeCompare(minVersion, 'en', { numeric: true });
  if (order > 0 || (order === 0 && prerelease === undefined)) return undefined;
  return isCluster
    ? `with ${version}, a change of leader can empty a copy of a stream: install ${minVersion} or later, and restart one server at a time`
    : `with ${version}, Colonnade cannot read events in batches or let entries expire: install ${minVersion} or later`;
}
