import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StreamInfo } from '@nats-io/jetstream';
import { nanos } from '@nats-io/transport-node';
import { findUnreachableReplicas } from './replicas.ts';

const replicas = [
  { name: 'lagging', current: false, active: nanos(500) },
  { name: 'silent', current: false, active: nanos(60_000) },
  { name: 'never-heard', current: false, active: 0 },
  { name: 'offline', current: false, offline: true, active: nanos(500) },
];

test("a stream's leader reports the copies that are silent or offline", () => {
  const info = { cluster: { leader: 'first', replicas } } as StreamInfo;
  assert.deepEqual(findUnreachableReplicas(info), ['silent', 'never-heard', 'offline']);
});

test('during an election, a follower does not blame the followers that it has not heard from', () => {
  assert.deepEqual(findUnreachableReplicas({ cluster: { replicas } } as StreamInfo), ['offline']);
});

test('a server that NATS cannot name gets the recorded name that no other server has', () => {
  const lostPeer = { name: 'Server name unknown at this time (peerID: x)', offline: true };
  const info = { cluster: { leader: 'a', replicas: [{ name: 'c', current: true }, lostPeer] } } as StreamInfo;
  assert.deepEqual(findUnreachableReplicas(info, ['a', 'b', 'c']), ['b']);
  assert.deepEqual(findUnreachableReplicas(info, ['a', 'b', 'c', 'd']), [lostPeer.name]);
});
