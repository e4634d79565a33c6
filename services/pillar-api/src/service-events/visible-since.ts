import type { Rights } from '@colonnade/contracts';
import type { OutsideServiceRecord } from '@colonnade/estate-store';

/**
 * Returns the time from which a caller may see a service's stored and refused events. The streams keep them by name, so
 * the earlier ones are those of a deleted service, which may not have been the team's.
 */
export function getVisibleSinceMs({ estateWide }: Rights, { createdAtMs = 0 }: OutsideServiceRecord): number {
  return estateWide.has('service:write') ? 0 : createdAtMs;
}
