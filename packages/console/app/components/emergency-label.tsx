import { canReadEstate } from '../api/client.ts';
import { hasGlobalPermission } from '../api/permissions.ts';
import { linkTo } from '../lib/router.ts';

/** Marks a write as an emergency, and links to its record if the user may read it. */
export function EmergencyLabel({ proposal }: { proposal: string }) {
  return (
    <>
      <b> in an emergency</b>
      {proposal && (canReadEstate() || hasGlobalPermission('audit:read')) && (
        <>
          {' '}
          (<a href={linkTo(['proposals', proposal])}>review</a>)
        </>
      )}
    </>
  );
}
