import { randomUUID } from 'node:crypto';
import path from 'node:path';
import { CHAIN_BEGINNING, writeChainedLog } from '@colonnade/test-support/audit/chained-log';

export const TRAFFIC = { secret: 'db_password', user: 'ann', master: 'salt-east', minion: 'web-7.example' };

/** The default size of a rotated file. */
const FILE_BYTES = 100_000_000;
const MINIONS = 2000;
/** Each round has five merges and one event, which take about the same space. */
const MERGES_PER_ROUND = 5;
const ROUNDS_PER_CHANGE = 150;

type Request = { uri: string; verb: string; user: string; group: string; object: object; code: number };

/**
 * Writes a log in which half of the bytes are merges, and half are events that are published, polled and acknowledged
 * over HTTP. About one request in a thousand is a change, and the very first reveals a secret.
 * @returns the rotated files, oldest first. The folder also gets an empty `audit.log`
 */
export async function writeMixedTraffic(dir: string, bytes: number, secretPid: string): Promise<string[]> {
  const files: string[] = [];
  let end = CHAIN_BEGINNING;
  let round = 0;
  for (let written = 0; written < bytes; written += FILE_BYTES) {
    const lines = written === 0 ? buildReveal(secretPid) : [];
    for (let size = 0; size < Math.min(FILE_BYTES, bytes - written); round += 1) {
      const added = buildRound(round);
      for (const line of added) size += line.length + 1;
      lines.push(...added);
    }
    const stamp = new Date(Date.now() - 3_600_000).toISOString().replaceAll(':', '-').replace('Z', '');
    const file = path.join(dir, `audit-${stamp}.log`);
    end = await writeChainedLog(file, lines, end);
    files.push(file);
  }
  await writeChainedLog(path.join(dir, 'audit.log'), [], end);
  return files;
}

function buildReveal(uid: string): string[] {
  const object = { name: TRAFFIC.secret, namespace: 'root', resource: 'pillars', subresource: 'reveal', uid };
  const uri = `/pillars/${uid}/reveal`;
  return buildHttpLines({
    uri,
    verb: 'create',
    user: TRAFFIC.user,
    group: 'secret-reader',
    object,
    code: 200,
  });
}

function buildRound(round: number): string[] {
  const caller = { verb: 'create', user: `service:shop-${round % 100}`, group: 'colonnade:services' };
  const event = { name: 'order.created', namespace: 'shop', resource: 'events', uid: randomUUID() };
  const requests: Request[] = [
    { ...caller, uri: '/events', object: event, code: 202 },
    { ...caller, uri: '/events/next', object: { resource: 'events', subresource: 'next' }, code: 200 },
    { ...caller, uri: '/events/ack', object: { resource: 'events', subresource: 'ack' }, code: 204 },
  ];
  if (round % ROUNDS_PER_CHANGE === 0) {
    const object = { name: `setting_${round}`, namespace: 'root', resource: 'pillars', uid: randomUUID() };
    requests.push({
      uri: `/pillars/${object.uid}`,
      verb: 'update',
      user: 'bob',
      group: 'editor',
      object,
      code: 200,
    });
  }
  const merges = Array.from({ length: MERGES_PER_ROUND }, (_, i) =>
    buildMergeLine(`web-${(round * MERGES_PER_ROUND + i) % MINIONS}.example`),
  );
  return [...merges, ...requests.flatMap(buildHttpLines)];
}

function buildMergeLine(name: string): string {
  const { master } = TRAFFIC;
  const object = { name, namespace: master, resource: 'minions', subresource: 'pillar' };
  const request = {
    uri: `/bridge/${master}/${name}`,
    verb: 'get',
    user: `master:${master}`,
    object,
    code: 200,
  };
  const annotations = `"colonnade/clock":"1234","colonnade/floor":"true","colonnade/pillarenv":"base,collection:web,minion:${name}:${master}","colonnade/secrets":"5"`;
  return formatLine(
    { ...request, group: 'colonnade:masters' },
    randomUUID(),
    'ResponseComplete',
    annotations,
    '',
  );
}

function buildHttpLines(request: Request): string[] {
  const id = randomUUID();
  const floor = '"colonnade/floor":"true"';
  const source = '"sourceIPs":["10.0.3.17"],';
  return [
    formatLine(request, id, 'RequestReceived', floor, source),
    formatLine(request, id, 'ResponseComplete', `"colonnade/decision":"allow",${floor}`, source),
  ];
}

function formatLine(
  request: Request,
  id: string,
  stage: string,
  annotations: string,
  source: string,
): string {
  const time = new Date().toISOString().replace('Z', '000Z');
  const object = JSON.stringify(request.object).slice(1);
  const status = stage === 'RequestReceived' ? '' : `"responseStatus":{"code":${request.code}},`;
  return `{"annotations":{${annotations}},"apiVersion":"audit.k8s.io/v1","auditID":"${id}","kind":"Event","level":"Metadata","objectRef":{"apiGroup":"colonnade","apiVersion":"v1",${object},"requestReceivedTimestamp":"${time}","requestURI":"${request.uri}",${status}${source}"stage":"${stage}","stageTimestamp":"${time}","user":{"groups":["${request.group}"],"username":"${request.user}"},"verb":"${request.verb}"}`;
}
