import { showName } from '@colonnade/value/json';
import { useLoad } from '../../api/load.ts';
import { readVersions, type Version } from '../../api/pillars.ts';
import { address, linkTo } from '../../lib/address.ts';
import { formatAgo } from '../../lib/format.ts';
import { focusOn, onEscape } from '../../lib/keyboard.ts';
import { describeScope } from '../../lib/scopes.ts';
import { showFully, showVersion } from '../../lib/values.ts';
import { Button, ScopeLink, Time } from '../../parts/controls.tsx';
import { Fields } from '../../parts/fields.tsx';
import { Icon } from '../../parts/icon.tsx';
import { Secret } from '../../parts/secret.tsx';
import { Actions } from './actions.tsx';
import type { Drafts } from './drafts.tsx';
import { Layers } from './layers.tsx';
import type { KeyRow } from './rows.ts';

const VERSIONS_SHOWN = 6;
const LINES_SHOWN = 14;
const VERBS: Partial<Record<Version['op'], string>> = {
  delete: 'Deleted from',
  move: 'Moved or renamed in',
  restore: 'Put back for',
};

type WhyProps = { row: KeyRow; scopes: string[]; drafts: Drafts; isOpen: boolean; onClose: () => void };

/** Why a key has its value: who set it, the layers one upon the other, and its history. */
export function Why({ row, scopes, drafts, isOpen, onClose }: WhyProps) {
  const cause = row.change ?? row.layers[0];
  const pid = cause?.pid;
  const loaded = useLoad((signal) => (pid ? readVersions(pid, undefined, signal) : undefined), [pid]);
  const versions = loaded.isStale ? [] : (loaded.data?.items ?? []);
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
        <h2 class="mono">{showName(row.name)}</h2>
        <Button class="bare" label="Close" onClick={close}>
          <Icon name="close" />
        </Button>
      </header>
      <KeyValue key={isOpen} row={row} versions={versions} />
      {cause?.at && (
        <p class="by">
          {(row.change && VERBS[row.change.op]) ?? 'Set for'} <ScopeLink pillarenv={cause.pillarenv} /> by{' '}
          <a href={linkTo(['activity'], { user: cause.by })}>{cause.by}</a>,{' '}
          <Time at={cause.at} format={formatAgo} />.
        </p>
      )}
      <Actions key={address.value.query.at} row={row} versions={versions} drafts={drafts} />
      <h3>Layers</h3>
      <Layers row={row} scopes={scopes} drafts={drafts} />
      {row.paths && <Paths paths={row.paths} />}
      {pid && (
        <h3>
          History in {describeScope(cause.pillarenv).short}{' '}
          <a href={linkTo(['pillars', pid])}>All versions</a>
        </h3>
      )}
      {loaded.error && <p class="faint">Could not load the history: {loaded.error.message}.</p>}
      <History versions={versions} shown={row.change?.clock ?? row.layers[0]?.version} />
    </section>
  );
}

function KeyValue({ row, versions }: { row: KeyRow; versions: Version[] }) {
  const { shown, tone = '' } = row;
  const [winner] = row.layers;
  if (shown === undefined) return <p class="big faint">not set</p>;
  if (
    shown.fields !== undefined &&
    (shown.fields.length > 1 || shown.fields[0]?.marker !== undefined || !shown.is_secret)
  ) {
    const [, master = '', id = ''] = address.value.path;
    const linkTarget = ({ name, path, from }: { name: string; path: string; from: string[] }) => (
      <>
        <a class="mono" href={linkTo(['minions', master, id], { at: address.value.query.at, key: name })}>
          {showName(path)}
        </a>
        {from.length > 0 && ` in ${from.map((scope) => describeScope(scope).short).join(' + ')}`}
      </>
    );
    return (
      <Fields
        fields={shown.fields}
        minion={`${master}/${id}`}
        isPresent={address.value.query.at === undefined}
        linkTarget={linkTarget}
      />
    );
  }
  if (row.isMerged && (shown.is_secret || shown.value === undefined))
    return <p class="faint">Open a layer to see its part of the value.</p>;
  // Only the present value of a secret can be revealed.
  if (shown.is_secret && winner?.pid && tone !== 'past')
    return <Secret key={winner.version} pid={winner.pid} />;
  const stored =
    shown.value === undefined ? versions.find(({ clock }) => clock === winner?.version) : undefined;
  const text = showFully(stored ?? shown);
  const start = text
    .slice(0, 40 * LINES_SHOWN)
    .split('\n', LINES_SHOWN)
    .join('\n');
  if (start === text) return <p class={`big mono ${tone} ${text.includes('\n') ? 'block' : ''}`}>{text}</p>;
  return (
    <details class={`big mono block ${tone}`}>
      <summary>
        <span>{start}…</span>The whole value
      </summary>
      {text}
    </details>
  );
}

function History({ versions, shown }: { versions: Version[]; shown: number | undefined }) {
  return (
    <ol class="history">
      {versions.slice(0, VERSIONS_SHOWN).map((version, index) => (
        <li key={version.clock} class={version.clock === shown ? 'shown' : undefined}>
          <Time at={version.at} />
          <b title={version.by}>{version.by}</b>
          <span class="mono">{showVersion(versions, index)}</span>
        </li>
      ))}
    </ol>
  );
}

function Paths({ paths }: { paths: NonNullable<KeyRow['paths']> }) {
  return (
    <>
      <h3>Nested keys</h3>
      <ul class="paths">
        {paths.map(({ path, from }) => (
          <li key={JSON.stringify(path)}>
            <span class="mono">{path.join(':') || '(the whole value)'}</span>
            <b>{from.map((scope) => describeScope(scope).short).join(' + ')}</b>
          </li>
        ))}
      </ul>
    </>
  );
}
