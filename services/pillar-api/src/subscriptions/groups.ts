import { hash } from 'node:crypto';
import type { JobLeaseOptions } from '@colonnade/service-kit/jobs';

/** Each group has a lease, so all replicas must agree on their number, names and members. */
export const DELIVERY_GROUPS: readonly number[] = [0, 1, 2, 3, 4, 5, 6, 7];

export function getDeliveryGroup(service: string): number {
  return hash('sha256', service, 'buffer').readUInt8() % DELIVERY_GROUPS.length;
}

export function toGroupLease(deliveryLease: JobLeaseOptions, group: number): JobLeaseOptions {
  return { ...deliveryLease, name: `${deliveryLease.name}-${group}` };
}
