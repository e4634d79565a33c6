import { showName } from '@colonnade/value/json';
import { sealedIn } from '@colonnade/value/outline';
import { useState } from 'preact/hooks';
import { restore, standingOf, type Version } from '../api/pillars.ts';
import { describeScope } from '../lib/scopes.ts';
import { type Holder, isWholeSecret } from '../lib/values.ts';
import { Confirm, useSaveLabel } from './confirm.tsx';
import { Difference } from './difference.tsx';
import { announce } from './toast.tsx';

export type Reversal = {
  pid: string;
  /** The version that the user sees as the present one. */
  seen: Version;
  /** Undefined: the pillar did not exist. */
  wanted: Version | undefined;
  /** What the minion gets without this pillar. */
  inherited?: Holder;
};

/** Whether the API can bring a version back: its value is kept, and it is as secret as the pillar is now. */
export function canRestore(seen: Version, wanted: Version): boolean {
  return (
    wanted.op !== 'delete' &&
    !wanted.purged &&
    isWholeSecret(wanted) === isWholeSecret(seen) &&
    wanted.clock !== seen.clock
  );
}

/** Shows what putting a version back changes, and saves it. */
export function PutBack({ reversal, onClose }: { reversal: Reversal; onClose: (isSaved?: boolean) => void }) {
  const [{ pid, seen, wanted, inherited }] = useState(reversal);
  const [from, to] = [standingOf(seen), standingOf(wanted)];
  const name = showName(seen.name);
  const scope = describeScope(seen.pillarenv).name;
  const action = useSaveLabel(from === 'deleted' ? undefined : pid);
  const save = async (reason: string) => {
    const pillar = { pid, name: seen.name, pillarenv: seen.pillarenv };
    const now = await restore(pillar, from, to, reason);
    announce(`${name} is ${to === 'deleted' ? 'removed from' : 'put back for'} ${scope}.`, () =>
      restore(pillar, now, from),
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
      {bringsSecretsBack(seen, wanted) && (
        <p class="alarm">This brings back an earlier secret, which may be exposed or overdue.</p>
      )}
    </Confirm>
  );
}

function bringsSecretsBack(seen: Version, wanted: Version | undefined): boolean {
  const present = new Set(sealedIn(seen.outline ?? null).map(({ id }) => id));
  return sealedIn(wanted?.outline ?? null).some(({ id }) => !present.has(id));
}
