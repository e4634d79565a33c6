import { rm } from 'node:fs/promises';
import path from 'node:path';
import type { ServiceProcess } from '@colonnade/embedded';
import { type FaultyHost, fillDisk, waitUntilOutOfService } from '@colonnade/test-support/faulty-host';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { FaultChoice } from '../schedule.ts';

/** A fault that leaves processes running, although they cannot do their work. */
export type Degradation = FaultChoice & {
  begin(): unknown;
  /** Resolves once every affected process has stopped taking work. */
  waitUntilAvoided(): Promise<unknown>;
  end(): unknown;
};

type Deps = {
  host: FaultyHost;
  /** Those whose ID ends in `-2` run on the faulty host. */
  replicas: ReadonlyMap<string, ServiceProcess>;
  /** The hook-runners' small disks, if this machine allows mounting them. */
  disks: ReadonlyMap<string, string>;
  isAvoided(id: string): boolean;
};

/** Lists a wrong clock, a broken path to each kind of server, and a full disk for each hook-runner. */
export function listDegradations({ host, replicas, disks, isAvoided }: Deps): Degradation[] {
  const waitUntilDown = (...ids: string[]) =>
    Promise.all(ids.map((id) => waitUntilOutOfService(replicas.get(id) as ServiceProcess)));
  const waitUntilApiAvoided = () =>
    waitFor('the balancer to avoid pillar-api', () => isAvoided('pillar-api-2'), { limitMs: 60_000 });
  const createPartition = (
    target: string,
    waitUntilAvoided: Degradation['waitUntilAvoided'],
  ): Degradation => ({
    kind: 'partition',
    target,
    begin: () => host.getLinksTo(target).map((link) => link.stall()),
    waitUntilAvoided,
    end: () => host.getLinksTo(target).map((link) => link.heal()),
  });
  return [
    {
      kind: 'skew',
      target: 'clock',
      begin: () => host.setClockAhead(360_000),
      waitUntilAvoided: () =>
        waitUntilDown('crypto-kms-2', 'pillar-api-2', 'pillar-merger-2', 'hook-runner-2').then(
          waitUntilApiAvoided,
        ),
      end: () => host.setClockAhead(0),
    },
    createPartition('store', () =>
      waitUntilDown('pillar-api-2', 'pillar-merger-2').then(waitUntilApiAvoided),
    ),
    ...Array.from(
      disks,
      ([id, disk]): Degradation => ({
        kind: 'fill',
        target: id,
        begin: () => fillDisk(path.join(disk, 'filler')),
        waitUntilAvoided: () => waitUntilDown(id),
        end: () => rm(path.join(disk, 'filler')),
      }),
    ),
    createPartition('nats', () => waitUntilDown('pillar-merger-2').then(waitUntilApiAvoided)),
    createPartition('redis', () => waitUntilDown('pillar-merger-2')),
  ];
}
