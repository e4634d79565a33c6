import type { ApprovalExemptWriteKind } from '@colonnade/contracts/basics';
import type { ProtectionRecord } from '../records/records.ts';

// A protection's `trusted` list holds entries of the form `NAME` or `NAME:ROUTINE`. User names cannot contain a colon.

/**
 * Returns the users who need no approval for this kind of write, or for any kind if none is given. A bare name covers
 * them all.
 */
export function listApprovalExemptUsers(
  { trusted }: Pick<ProtectionRecord, 'trusted'>,
  routine?: ApprovalExemptWriteKind,
): string[] {
  return trusted.flatMap((entry) => {
    const [name = '', kind = routine] = entry.split(':');
    return routine === undefined || kind === routine ? name : [];
  });
}
