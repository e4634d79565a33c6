import { useState } from 'preact/hooks';
import { hasPermission } from '../../api/client.ts';
import { hasPermissionOn } from '../../api/permissions.ts';
import type { PillarVersionView } from '../../api/pillars.ts';
import { Button } from '../../components/controls.tsx';
import { canRestore, RestoreForm, type RestoreRequest } from '../../components/restore-form.tsx';
import { openEditor } from '../../editor/task.ts';
import { focusOn } from '../../lib/keyboard.ts';
import { route, setQuery } from '../../lib/router.ts';
import { formatShortValue } from '../../lib/values.ts';
import type { PreviewedDrafts } from './drafts.tsx';
import type { MinionPillarRow } from './rows.ts';

const MAX_LABEL_CHARS = 22;

/** The "Put back" and "Change" buttons, for users with write access. */
export function Actions({
  row,
  versions,
  drafts,
}: {
  row: MinionPillarRow;
  versions: PillarVersionView[];
  drafts: PreviewedDrafts;
}) {
  const [activeRestore, setActiveRestore] = useState<RestoreRequest>();
  const isPast = route.value.query.at !== undefined;
  const restoreRequest = isPast ? planRestoreToPast(row, versions) : planUndo(row, versions);
  const [winner] = row.layers;
  const canChange = winner && !isPast && hasPermissionOn('pillar:write', { ...winner, name: row.name });
  const pid = canChange ? winner.pid : undefined;
  const startRestore = () => {
    setQuery({ key: row.name });
    setActiveRestore(restoreRequest);
  };
  const startChange = (targetPid: string) => {
    setQuery({ key: row.name });
    openEditor({ task: { kind: 'change', pid: targetPid }, minion: drafts.minion });
  };
  const close = (isSaved?: boolean) => {
    setActiveRestore(undefined);
    if (isSaved) setQuery({ at: undefined });
    focusOn('.why');
  };
  if (activeRestore !== undefined) return <RestoreForm request={activeRestore} onClose={close} />;
  if (!hasPermission('pillar:write')) return null;
  return (
    <div class="row actions">
      {restoreRequest && hasPermissionOn('pillar:write', restoreRequest.current) && (
        <Button class="main" onClick={startRestore}>
          {formatRestoreLabel(restoreRequest)}
        </Button>
      )}
      {pid && <Button onClick={() => startChange(pid)}>Change</Button>}
    </div>
  );
}

/**
 * Works out how to undo a pillar's last change: by restoring the previous version, or by removing a new pillar that
 * overrides another.
 */
function planUndo(
  { change, layers, isMerged }: MinionPillarRow,
  versions: PillarVersionView[],
): RestoreRequest | undefined {
  const index = versions.findIndex(({ clock }) => clock === layers[0]?.version);
  const current = change ?? versions[index];
  const desired = change ? change.previous : versions[index + 1];
  const pid = (change ?? layers[0])?.pid;
  if (!pid || current === undefined || current.op === 'move') return undefined;
  const inherited = isMerged ? undefined : layers.find((layer) => layer.pid !== pid);
  if (current.op === 'create' || desired?.op === 'delete')
    return change && inherited && { pid, current, desired: undefined, inherited };
  return desired && canRestore(current, desired) ? { pid, current, desired, inherited } : undefined;
}

function planRestoreToPast(
  { layers: [winner], tone }: MinionPillarRow,
  versions: PillarVersionView[],
): RestoreRequest | undefined {
  const [current] = versions;
  const desired = versions.find(({ clock }) => clock === winner?.version);
  return tone && winner?.pid && current && desired && canRestore(current, desired)
    ? { pid: winner.pid, current, desired }
    : undefined;
}

function formatRestoreLabel({ desired, inherited }: RestoreRequest): string {
  const holder = desired ?? inherited ?? {};
  const text = formatShortValue(holder);
  return `Put back ${holder.is_secret || text.length > MAX_LABEL_CHARS ? `the ${desired ? 'earlier' : 'inherited'} value` : text}`;
}
