import {
  canYieldSecret,
  isGeneratedPillarName,
  listSealedFields,
  valueToOutline,
} from '@colonnade/value/outline';
import { hasPermissionOn } from '../../api/permissions.ts';
import { Button } from '../../components/controls.tsx';
import { acceptsNewPillars } from '../../components/new-pillar.tsx';
import { type CreatePillarTask, type EditorTask, openEditor } from '../../editor/task.ts';
import { formatAgo } from '../../lib/format.ts';
import { linkTo, route, setQuery } from '../../lib/router.ts';
import { describeScope } from '../../lib/scopes.ts';
import { formatShortValue, isWholeSecret } from '../../lib/values.ts';
import type { PreviewedDrafts } from './drafts.tsx';
import { getLayerMergeStatus, type MinionPillarRow } from './rows.ts';

const ROLE_LABELS = {
  won: 'in force',
  merged: 'merged',
  over: 'overridden',
  draft: 'not saved',
  waiting: 'waiting',
  gone: 'deleted',
  unset: '',
};

type LayersProps = { row: MinionPillarRow; scopes: string[]; drafts: PreviewedDrafts };

/** Lists a pillar's layers, most specific first. Each can be changed, or set if it has no value. */
export function Layers({ row, scopes, drafts }: LayersProps) {
  const open = (task: EditorTask) => {
    setQuery({ key: row.name });
    openEditor({ task, minion: drafts.minion });
  };
  return (
    <ol class={`strata ${row.tone ?? ''}`}>
      {scopes.toReversed().map((scope) => {
        const task = findEditorTask(row, scope, scopes);
        const verb = task?.kind === 'change' ? 'Change' : 'Set here';
        return (
          <li key={scope}>
            <LayerLine row={row} scope={scope} />
            {task && (
              <Button
                class="link"
                label={`${verb} for ${describeScope(scope).name}`}
                onClick={() => open(task)}
              >
                {verb}
              </Button>
            )}
          </li>
        );
      })}
    </ol>
  );
}

function LayerLine({ row, scope }: { row: MinionPillarRow; scope: string }) {
  const role = getLayerMergeStatus(row, scope);
  const layer = row.layers.find(({ pillarenv }) => pillarenv === scope);
  const { name, short } = describeScope(scope);
  return (
    <a
      class={role}
      href={layer?.pid ? linkTo(['pillars', layer.pid]) : describeScope(scope).link}
      title={layer?.at ? `${name}: ${layer.by}, ${formatAgo(layer.at)}` : name}
    >
      <b>{short}</b>
      {layer ? (
        <span class="mono">{formatShortValue(role === 'draft' ? (row.shown ?? layer) : layer)}</span>
      ) : (
        <span>not set</span>
      )}
      <em>{ROLE_LABELS[role]}</em>
    </a>
  );
}

/** Returns the editor task that the user may start on a layer, if any. */
function findEditorTask(row: MinionPillarRow, pillarenv: string, scopes: string[]): EditorTask | undefined {
  const { name } = row;
  const isPast = route.value.query.at !== undefined;
  if (isPast || isGeneratedPillarName(name) || !hasPermissionOn('pillar:write', { pillarenv, name }))
    return undefined;
  const pid = row.layers.find((layer) => layer.pillarenv === pillarenv)?.pid;
  if (pid) return { kind: 'change', pid };
  if (!acceptsNewPillars(pillarenv)) return undefined;
  return {
    kind: 'create',
    pillarenv,
    name,
    ...getInheritedValue(row, scopes.slice(0, scopes.indexOf(pillarenv))),
  };
}

/**
 * Returns what the lower scopes contribute: their merged value if it is known, or else the most specific one's value.
 */
function getInheritedValue(
  { layers, shown, isMerged }: MinionPillarRow,
  lowerScopes: string[],
): Pick<CreatePillarTask, 'start' | 'inherits' | 'hidden' | 'secretsBelow' | 'hiddenBelow'> {
  const lowerLayers = layers.filter(({ pillarenv }) => lowerScopes.includes(pillarenv));
  const [nearest] = lowerLayers;
  const hasSecretFields = layers.some(({ outline }) => listSealedFields(outline ?? null).length > 0);
  const hidden = (isMerged ? lowerLayers : lowerLayers.slice(0, 1)).some((layer) => layer.hidden);
  if (isWholeSecret(nearest ?? layers[0] ?? {})) return { inherits: 'secret', hidden };
  const isAllBelow = isMerged && lowerLayers.length === layers.length && !shown?.is_secret;
  const value = isAllBelow && shown?.value !== undefined ? shown.value : nearest?.value;
  return {
    start: nearest?.outline ?? (value === undefined ? undefined : valueToOutline(value)),
    inherits: hasSecretFields || layers.some(isWholeSecret) ? 'secret fields' : undefined,
    hidden,
    secretsBelow: lowerLayers
      .slice(1)
      .filter((layer) => isWholeSecret(layer) || canYieldSecret(layer.outline ?? null))
      .map(({ pillarenv }) => pillarenv),
    hiddenBelow: hidden ? [] : lowerLayers.filter((layer) => layer.hidden).map(({ pillarenv }) => pillarenv),
  };
}
