import { useState } from 'preact/hooks';
import { may } from '../../api/client.ts';
import type { Version } from '../../api/pillars.ts';
import { address, setQuery } from '../../lib/address.ts';
import { focusOn } from '../../lib/keyboard.ts';
import { showBriefly } from '../../lib/values.ts';
import { Button } from '../../parts/controls.tsx';
import { Editor } from '../../parts/editor.tsx';
import { canRestore, PutBack, type Reversal } from '../../parts/put-back.tsx';
import type { Draft } from '../../parts/unsaved.tsx';
import type { Drafts } from './drafts.tsx';
import type { KeyRow } from './rows.ts';

const LABEL_CHARS = 22;

/** Put back and Change, for a user who may write. */
export function Actions({ row, versions, drafts }: { row: KeyRow; versions: Version[]; drafts: Drafts }) {
  const [task, setTask] = useState<{ reversal: Reversal } | { edited: string }>();
  if (!may('pillar:write')) return null;
  const isPast = address.value.query.at !== undefined;
  const reversal = isPast ? reverseToPast(row, versions) : reverseLastChange(row, versions);
  const pid = row.layers[0]?.pid;
  const begin = (next: typeof task) => {
    setQuery({ key: row.name });
    setTask(next);
  };
  const close = (isSaved?: boolean) => {
    setTask(undefined);
    if (isSaved) setQuery({ at: undefined });
    focusOn('.why');
  };
  const preview = (draft: Draft) => {
    drafts.put(draft);
    close();
  };
  if (task === undefined) {
    return (
      <div class="row actions">
        {reversal && (
          <Button class="main" onClick={() => begin({ reversal })}>
            {labelOf(reversal)}
          </Button>
        )}
        {pid && !isPast && <Button onClick={() => begin({ edited: pid })}>Change</Button>}
      </div>
    );
  }
  if ('reversal' in task) return <PutBack reversal={task.reversal} onClose={close} />;
  const draft = drafts.all.find(({ pillar }) => pillar.pid === task.edited);
  return (
    <Editor
      pid={task.edited}
      draft={draft}
      onClose={close}
      onSent={() => drafts.drop(task.edited)}
      onPreview={preview}
    />
  );
}

/** What takes back the last change of a key: the version before, or removing a new pillar that hides another. */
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
