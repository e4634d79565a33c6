import { formatName } from '@colonnade/value/json';
import { useLoad } from '../../api/load.ts';
import { type PillarVersionView, readVersions } from '../../api/pillars.ts';
import { Button, ScopeLink, Time } from '../../components/controls.tsx';
import { Icon } from '../../components/icon.tsx';
import { RevealableSecret } from '../../components/secret.tsx';
import { ValueView } from '../../components/value-view.tsx';
import { summarizeVersion } from '../../lib/changes.ts';
import { formatAgo } from '../../lib/format.ts';
import { focusOn, onEscape } from '../../lib/keyboard.ts';
import { linkTo, route } from '../../lib/router.ts';
import { describeScope } from '../../lib/scopes.ts';
import { Actions } from './actions.tsx';
import type { PreviewedDrafts } from './drafts.tsx';
import { Layers } from './layers.tsx';
import type { MinionPillarRow } from './rows.ts';

const MAX_VERSIONS_SHOWN = 6;
const VERBS: Partial<Record<PillarVersionView['op'], string>> = {
  delete: 'Deleted from',
  move: 'Moved or renamed in',
  restore: 'Put back for',
};

type ExplainPanelProps = {
  row: MinionPillarRow;
  scopes: string[];
  drafts: PreviewedDrafts;
  isOpen: boolean;
  onClose: () => void;
};

/** Explains a pillar's value: who set it, its layers and its history. */
export function ExplainPanel({ row, scopes, drafts, isOpen, onClose }: ExplainPanelProps) {
  const source = row.change ?? row.layers[0];
  const pid = source?.pid;
  const loaded = useLoad((signal) => (pid ? readVersions(pid, undefined, signal) : undefined), [pid]);
  const versions = loaded.isStale ? [] : (loaded.data?.items ?? []);
  const reason = versions.find(
    ({ clock }) => clock === (row.change?.clock ?? row.layers[0]?.version),
  )?.reason;
  const close = () => {
    onClose();
    focusOn('.list.primary');
  };
  return (
    <section
      class={isOpen ? 'why open' : 'why'}
      aria-label="Why this value"
      tabIndex={-1}
      onKeyDown={onEscape(close)}
    >
      <header>
        <h2 class="mono">{formatName(row.name)}</h2>
        <Button class="bare" label="Close" onClick={close}>
          <Icon name="close" />
        </Button>
      </header>
      <KeyValue key={isOpen} row={row} versions={versions} />
      {source?.at && (
        <p class="by">
          {(row.change && VERBS[row.change.op]) ?? 'Set for'} <ScopeLink pillarenv={source.pillarenv} /> by{' '}
          <a href={linkTo(['activity'], { user: source.by })}>{source.by}</a>,{' '}
          <Time at={source.at} format={formatAgo} />.{reason && <q>{reason}</q>}
        </p>
      )}
      <Actions key={route.value.query.at} row={row} versions={versions} drafts={drafts} />
      <h3>Layers</h3>
      <Layers row={row} scopes={scopes} drafts={drafts} />
      {pid && (
        <h3>
          History in {describeScope(source.pillarenv).short}{' '}
          <a href={linkTo(['pillars', pid])}>All versions</a>
        </h3>
      )}
      {loaded.error && <p class="faint">Could not load the history: {loaded.error.message}.</p>}
      <History versions={versions} selectedClock={row.change?.clock ?? row.layers[0]?.version} />
    </section>
  );
}

function KeyValue({ row, versions }: { row: MinionPillarRow; versions: PillarVersionView[] }) {
  const { name, shown, tone, layers, paths } = row;
  const [winner] = layers;
  const [, master = '', id = ''] = route.value.path;
  const { at } = route.value.query;
  if (shown === undefined || winner === undefined) {
    return (
      <p class="big faint">
        {id} has no pillar {formatName(name)}.
      </p>
    );
  }
  const [firstField, ...others] = shown.fields ?? [];
  const isSecret =
    shown.is_secret && others.length === 0 && firstField?.marker === undefined && !firstField?.path;
  const isOmitted = shown.value === undefined && shown.fields === undefined;
  if (row.isMerged && (isSecret || isOmitted))
    return <p class="faint">Open a layer to see its part of the value.</p>;
  // Only the current value of a secret can be revealed.
  if (isSecret && winner.pid && tone !== 'past')
    return (
      <RevealableSecret
        key={winner.version}
        pid={winner.pid}
        pillar={{ pillarenv: winner.pillarenv, name }}
      />
    );
  const findPillar = (pid: string) => {
    const layer = layers.find((candidate) => candidate.pid === pid);
    return layer && { pillarenv: layer.pillarenv, name };
  };
  const stored = isOmitted ? versions.find(({ clock }) => clock === winner.version) : undefined;
  return (
    <ValueView
      holder={stored ?? shown}
      origins={paths ?? [{ path: [], from: [winner.pillarenv] }]}
      tone={tone}
      minion={`${master}/${id}`}
      findPillar={at === undefined ? findPillar : undefined}
      linkTarget={(target) => (
        <>
          <a class="mono" href={linkTo(['minions', master, id], { at, key: target.name })}>
            {formatName(target.path)}
          </a>
          {target.from.length > 0 &&
            ` in ${target.from.map((scope) => describeScope(scope).short).join(' + ')}`}
        </>
      )}
    />
  );
}

function History({
  versions,
  selectedClock,
}: {
  versions: PillarVersionView[];
  selectedClock: number | undefined;
}) {
  return (
    <ol class="history">
      {versions.slice(0, MAX_VERSIONS_SHOWN).map((version, index) => (
        <li key={version.clock} class={version.clock === selectedClock ? 'shown' : undefined}>
          <Time at={version.at} />
          <b title={version.by}>{version.by}</b>
          <span class="mono">{summarizeVersion(versions, index)}</span>
        </li>
      ))}
    </ol>
  );
}
