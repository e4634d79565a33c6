import { showName } from '@colonnade/value/json';
import { useEffect, useState } from 'preact/hooks';
import { call, may } from '../api/client.ts';
import { PAGE_ROWS, useLoad, usePages } from '../api/load.ts';
import { readVersions, useImpact, type Version } from '../api/pillars.ts';
import { address, go, linkTo, setQuery } from '../lib/address.ts';
import { formatAgo, formatCount, formatExact, formatNumber } from '../lib/format.ts';
import { definitionOf } from '../lib/policies.ts';
import { describeScope } from '../lib/scopes.ts';
import { isWholeSecret, showFully, showVersion } from '../lib/values.ts';
import { Button, ScopeLink, Time } from '../parts/controls.tsx';
import { Difference } from '../parts/difference.tsx';
import { Editor } from '../parts/editor.tsx';
import { Fields, fieldsOfOutline } from '../parts/fields.tsx';
import { List } from '../parts/list.tsx';
import { canRestore, PutBack } from '../parts/put-back.tsx';
import { Secret } from '../parts/secret.tsx';
import { Await } from '../parts/states.tsx';

const DEEDS = {
  create: 'created it',
  update: 'changed it',
  delete: 'deleted it',
  move: 'moved or renamed it',
  restore: 'put it back',
};

/** One pillar: its versions, what each changed, and whom it reaches. */
export function Pillar({ pid }: { pid: string }) {
  const loaded = usePages((cursor, signal) => readVersions(pid, cursor, signal), [pid]);
  const { data: versions = [], more } = loaded;
  const [now] = versions;
  const { version } = address.value.query;
  const found = versions.findIndex(({ clock }) => String(clock) === version);
  // A link may name a version of a later page, and the difference needs the version before.
  useEffect(() => {
    if (version !== undefined && (found === -1 || found === versions.length - 1)) more?.();
  }, [loaded.data, version]);
  const index = Math.max(0, found);
  const shown = versions[index];
  return (
    <div class="page pillar">
      <div class="title">
        <h1 class="mono">{showName(now?.name ?? 'Pillar')}</h1>
        {now && (
          <p class="facts">
            <span>
              {now.op === 'delete' ? 'deleted from' : 'set for'} <ScopeLink pillarenv={now.pillarenv} />
            </span>
            <span>a {definitionOf(now.name, now)?.kind ?? kindOf(now)}</span>
            <a href={linkTo(['activity'], { name: now.name })}>its activity</a>
          </p>
        )}
      </div>
      <Await loaded={loaded} what="this pillar">
        {() =>
          now &&
          shown && (
            <div class="trio">
              <Versions versions={versions} shown={shown} more={more} />
              <VersionDetail key={index} pid={pid} now={now} shown={shown} before={versions[index + 1]} />
              {now.op !== 'delete' && <Reach pid={pid} name={now.name} />}
            </div>
          )
        }
      </Await>
    </div>
  );
}

function Versions({ versions, shown, more }: { versions: Version[]; shown: Version; more?: () => void }) {
  return (
    <section class="versions" aria-label="Versions">
      <h2>Versions</h2>
      {versions.map((version, index) => (
        <button
          key={version.clock}
          type="button"
          aria-current={version === shown}
          onClick={() => setQuery({ version: index === 0 ? undefined : String(version.clock) })}
        >
          <b>{index === 0 ? 'Now' : `${formatCount(index, 'version')} back`}</b>
          <span>
            {version.by}, <Time at={version.at} />
          </span>
          <small class="mono">{showVersion(versions, index)}</small>
        </button>
      ))}
      {more && (
        <Button class="is" onClick={more}>
          Show older versions
        </Button>
      )}
    </section>
  );
}

function VersionDetail({
  pid,
  now,
  shown,
  before,
}: {
  pid: string;
  now: Version;
  shown: Version;
  before?: Version;
}) {
  const [task, setTask] = useState<'edit' | 'restore'>();
  const isInForce = shown === now && now.op !== 'delete';
  const wanted = shown === now ? before : shown;
  const close = (isSaved?: boolean) => {
    setTask(undefined);
    if (isSaved) setQuery({ version: undefined });
  };
  return (
    <section class="version">
      <h2>
        {shown.by} {DEEDS[shown.op]}{' '}
        <small>
          {formatExact(shown.at)}, {formatAgo(shown.at)}
        </small>
      </h2>
      {task === 'edit' && <Editor pid={pid} onClose={close} />}
      {task === 'restore' && <PutBack reversal={{ pid, seen: now, wanted }} onClose={close} />}
      {task === undefined && before && <Difference before={before} after={shown} />}
      {task === undefined && may('pillar:write') && (
        <div class="row">
          {isInForce && (
            <Button class="main" onClick={() => setTask('edit')}>
              Change
            </Button>
          )}
          {wanted && canRestore(now, wanted) && (
            <Button onClick={() => setTask('restore')}>
              Put back {shown === now ? 'the version before' : 'this version'}
            </Button>
          )}
        </div>
      )}
      <h3>{isInForce ? 'Value in force' : 'Value of this version'}</h3>
      {isInForce && isWholeSecret(now) ? (
        <Secret key={now.clock} pid={pid} />
      ) : (
        <p class="big mono block">{showFully(shown)}</p>
      )}
      {isInForce && now.outline !== undefined && (
        <Fields
          key={now.clock}
          fields={fieldsOfOutline(pid, now.outline)}
          isPresent
          linkTarget={(target) => <Targets {...target} />}
        />
      )}
    </section>
  );
}

function kindOf(version: Version): string {
  if (version.outline === undefined) return version.is_secret ? 'secret' : 'plain value';
  return version.hidden ? 'hidden value' : 'value with markers';
}

/** Without a minion, any pillar of this name may be the target of a reference. */
function Targets({ name, path }: { name: string; path: string }) {
  const { data } = useLoad(
    (signal) => call('POST /pillars/search', { body: { name, limit: 5n }, signal }),
    [name],
  );
  return (
    <>
      <span class="mono">{showName(path)}</span>
      {data?.items.map(({ pid, pillarenv }) => (
        <>
          {' · '}
          <a href={linkTo(['pillars', pid])}>{describeScope(pillarenv).short}</a>
        </>
      ))}
    </>
  );
}

function Reach({ pid, name }: { pid: string; name: string }) {
  const impact = useImpact(pid).data;
  const loaded = usePages(
    (cursor, signal) =>
      call('GET /pillars/:pid/reach', { params: { pid }, query: { cursor, limit: PAGE_ROWS }, signal }),
    [pid],
  );
  const linkOf = (one: { master: string; minion_id: string }) =>
    linkTo(['minions', one.master, one.minion_id], { key: name });
  const winners = new Map(impact?.overrides.map((one) => [linkOf(one), describeScope(one.pillarenv).short]));
  /** Only the first overridden minions are named. When there are more, the unnamed ones get no mark. */
  const otherMark = impact?.overridden === winners.size ? 'won' : 'unknown';
  return (
    <section class="reach">
      <h2>
        Reaches <small>{impact && formatCount(impact.reached, 'minion')}</small>
      </h2>
      {impact && (
        <dl class="parts">
          <dt>
            <i class="won" />
            Get this value
          </dt>
          <dd>{formatNumber(impact.reached - impact.overridden)}</dd>
          <dt>
            <i />
            Have a value over it
          </dt>
          <dd>{formatNumber(impact.overridden)}</dd>
        </dl>
      )}
      <Await loaded={loaded} what="the minions">
        {(minions) => (
          <List
            onPhone="oneLine"
            isPrimary
            label="Minions"
            rows={minions}
            more={loaded.more}
            onOpen={(one) => go(linkOf(one))}
          >
            {(one) => (
              <div class="member">
                <i class={winners.has(linkOf(one)) ? '' : otherMark} />
                <span>{one.minion_id}</span>
                <em>{winners.get(linkOf(one))}</em>
              </div>
            )}
          </List>
        )}
      </Await>
    </section>
  );
}
