import { LEAST_CLUSTER_NATS } from '@colonnade/contracts';
import type { ServerInfo } from '@nats-io/transport-node';
import { raiseMaxPayload } from '../max-payload.ts';

const LEAST_NATS = '2.11.0';

type Server = Pick<ServerInfo, 'version' | 'max_payload' | 'cluster'>;

/** Judges what a server announces about itself. These are warnings, because most work succeeds in spite of them. */
export function judgeServer({ version, max_payload, cluster }: Server, payloadBytes: number): string[] {
  const outdated = judgeVersion(version, Boolean(cluster));
  const small = `max_payload is ${max_payload} bytes, so large secrets, events and audit records can fail: ${raiseMaxPayload(payloadBytes)}`;
  return [...(outdated ? [outdated] : []), ...(max_payload < payloadBytes ? [small] : [])];
}

/** @returns why this version of nats-server is too old, if it is */
export function judgeVersion(version: string, isCluster: boolean): string | undefined {
  const least = isCluster ? LEAST_CLUSTER_NATS : LEAST_NATS;
  const [release = '', candidate] = version.split('-');
  const order = release.localeCompare(least, 'en', { numeric: true });
  if (order > 0 || (order === 0 && candidate === undefined)) return undefined;
  return isCluster
    ? `with ${version}, a change of leader can empty a copy of a stream: install ${least} or later, and restart one server at a time`
    : `with ${version}, Colonnade cannot read events in batches or let entries expire: install ${least} or later`;
}
