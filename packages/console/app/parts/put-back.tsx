import { showName } from '@colonnade/value/json';
import { sealedIn } from '@colonnade/value/outline';
import { useState } from 'preact/hooks';
import { restore, stateOfVersion, type Version } from '../api/pillars.ts';
import { describeScope } from '../lib/scopes.ts';
import { type Holder, isWholeSecret } from '../lib/values.ts';
import { Confirm, useSaveLabel } from './confirm.tsx';
import { Difference } from './difference.tsx';
import { announce } from './toast.tsx';

export type Reversal = {
  pid: string;
  /** The version that the user sees as current. */
  seen: Version;
  /** Undefined if the pillar did not exist. */
  wanted: Version | undefined;
  /** The value that the minion would get without this pillar. */
  inherited?: Holder;
};

/**
 * Whether the API can restore a version. Its value must still be stored, and either both or neither of the two versions
 * must be a whole secret.
 */
export function canRestore(current: Version, desired: Version): boolean {
  return (
    desired.op !== 'delete' &&
    !desired.purged &&
    isWholeSecret(desired) === isWholeSecret(current) &&
    desired.clock !== current.clock
  );
}

/** Shows a preview of restoring a version, and restores it on confirmation. */
export function PutBack({ reversal, onClose }: { reversal: Reversal; onClose: (isSaved?: boolean) => void }) {
  const [{ pid, seen, wanted, inherited }] = useState(reversal);
  const [from, to] = [stateOfVersion(seen), stateOfVersion(wanted)];
  const name = showName(seen.name);
  const scope = describeScope(seen.pillarenv).name;
  const action = useSaveLabel(from === 'deleted' ? undefined : pid);
  const save = async (reason: string) => {
    const pillar = { pid, name: seen.name, pillarenv: seen.pillarenv };
    const newState = await restore(pillar, from, to, reason);
    announce(`${name} was ${to === 'deleted' ? 'removed from' : 'put back for'} ${scope}.`, () =>
      restore(pillar, newState, from),
    );
    onClose(true);
  };
  const title = to === 'deleted' ? `Remove ${name} from ${scope}` : `Put ${name} back for ${scope}`;
  return (
    <Confirm title={title} action={action} onConfirm={save} onCancel={onClose}>
      <Difference
        before={from === 'deleted' ? inherited : seen}
        after={to === 'deleted' ? inherited : wanted}
      />
      {restoresOldSecrets(seen, wanted) && (
        <p class="alarm">
          This restores an earlier secret, which may have been exposed or be overdue for rotation.
        </p>
      )}
    </Confirm>
  );
}

function restoresOldSecrets(current: Version, desired: Version | undefined): boolean {
  const currentIds = new Set(sealedIn(current.outline ?? null).map(({ id }) => id));
  return sealedIn(desired?.outline ?? null).some(({ id }) => !currentIds.has(id));
}
