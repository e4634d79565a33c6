import { useState } from 'preact/hooks';
import { may } from '../../api/client.ts';
import type { Version } from '../../api/pillars.ts';
import { mayOn } from '../../api/rights.ts';
import { openEditor } from '../../editor/task.ts';
import { address, setQuery } from '../../lib/address.ts';
import { focusOn } from '../../lib/keyboard.ts';
import { showBriefly } from '../../lib/values.ts';
import { Button } from '../../parts/controls.tsx';
import { canRestore, PutBack, type Reversal } from '../../parts/put-back.tsx';
import type { Drafts } from './drafts.tsx';
import type { KeyRow } from './rows.ts';

const LABEL_CHARS = 22;

/** The "Put back" and "Change" buttons, for users with write access. */
export function Actions({ row, versions, drafts }: { row: KeyRow; versions: Version[]; drafts: Drafts }) {
  const [begun, setBegun] = useState<Reversal>();
  const isPast = address.value.query.at !== undefined;
  const reversal = isPast ? reverseToPast(row, versions) : reverseLastChange(row, versions);
  const [winner] = row.layers;
  const mayChange = winner && !isPast && mayOn('pillar:write', { ...winner, name: row.name });
  const pid = mayChange ? winner.pid : undefined;
  const putBack = () => {
    setQuery({ key: row.name });
    setBegun(reversal);
  };
  const change = (changed: string) => {
    setQuery({ key: row.name });
    openEditor({ task: { kind: 'change', pid: changed }, minion: drafts.minion });
  };
  const close = (isSaved?: boolean) => {
    setBegun(undefined);
    if (isSaved) setQuery({ at: undefined });
    focusOn('.why');
  };
  if (begun !== undefined) return <PutBack reversal={begun} onClose={close} />;
  if (!may('pillar:write')) return null;
  return (
    <div class="row actions">
      {reversal && mayOn('pillar:write', reversal.seen) && (
        <Button class="main" onClick={putBack}>
          {labelOf(reversal)}
        </Button>
      )}
      {pid && <Button onClick={() => change(pid)}>Change</Button>}
    </div>
  );
}

/**
 * Works out how to undo a pillar's last change: by restoring the previous version, or by removing a new pillar that
 * overrides another.
 */
function reverseLastChange({ change, layers, isMerged }: KeyRow, versions: Version[]): Reversal | undefined {
  const index = versions.findIndex(({ clock }) => clock === layers[0]?.version);
  const [seen, wanted] = change ? [change, change.previous] : [versions[index], versions[index + 1]];
  const pid = (change ?? layers[0])?.pid;
  if (!pid || seen === undefined || seen.op === 'move') return undefined;
  const inherited = isMerged ? undefined : layers.find((layer) => layer.pid !== pid);
  if (seen.op === 'create' || wanted?.op === 'delete')
    return change && inherited && { pid, seen, wanted: undefined, inherited };
  return wanted && canRestore(seen, wanted) ? { pid, seen, wanted, inherited } : undefined;
}

function reverseToPast({ layers: [winner], tone }: KeyRow, versions: Version[]): Reversal | undefined {
  const [seen] = versions;
  const wanted = versions.find(({ clock }) => clock === winner?.version);
  return tone && winner?.pid && seen && wanted && canRestore(seen, wanted)
    ? { pid: winner.pid, seen, wanted }
    : undefined;
}

function labelOf({ wanted, inherited }: Reversal): string {
  const holder = wanted ?? inherited ?? {};
  const text = showBriefly(holder);
  return `Put back ${holder.is_secret || text.length > LABEL_CHARS ? `the ${wanted ? 'earlier' : 'inherited'} value` : text}`;
}
